// Generated from docs/openapi.json by "npm run types". Do not edit.
export type paths = Record<string, never>;
export type webhooks = Record<string, never>;
export interface components {
    schemas: {
        /** @description A kind of worker, with the number of its instances and of its tasks by status. */
        Agent: components["schemas"]["AgentRow"] & {
            instances: number;
            queued: number;
            running: number;
            succeeded: number;
            failed: number;
            cancelled: number;
            /** @description How long its oldest ready task has waited for a worker; null if none is ready. */
            oldest_wait_ms?: number | null;
            /**
             * Format: date-time
             * @description When one of its tasks last got the status failed. Left out below feature level 3.
             */
            last_failed_at?: string | null;
        };
        AgentFields: {
            metadata?: components["schemas"]["Metadata"] | null;
            /** @description How many of its tasks may run at a time. */
            max_running?: number | null;
            /** @description No task starts for this long. If it is left out, a pause stays. */
            pause_ms?: number | null;
            /** @description How many attempts all its workers together may start per minute. If it is left out, it stays. Needs feature level 3. */
            max_starts_per_minute?: number | null;
            /** @description Its tasks are for people, so GET /v1/agents leaves it out. If it is left out, it stays. Needs feature level 3. */
            manual?: boolean | null;
        };
        AgentPage: {
            items: components["schemas"]["Agent"][];
            next_cursor: string | null;
        };
        /** @description The queued and the failed tasks of an agent, in groups. */
        AgentSummary: {
            revision: number;
            /** Format: date-time */
            now: string;
            waiting: {
                items: components["schemas"]["WaitingGroup"][];
                /** @description False if the agent has more than 10000 queued tasks. */
                complete: boolean;
            };
            failures: {
                items: components["schemas"]["FailureGroup"][];
                /** @description False if it has more than 10000 failed tasks, or more than 100 types of error. */
                complete: boolean;
            };
        };
        FailureGroup: {
            type: string | null;
            count: number;
            newest: {
                id: string;
                message: string | null;
                /** Format: date-time */
                ended_at: string;
            };
            /** @description For each of the last 20 minutes, the latest last. */
            per_minute: number[];
        };
        /** @description An agent with its namespace. Its metadata is left empty. */
        RankedAgent: components["schemas"]["Agent"] & {
            namespace: string;
        };
        RankedAgentPage: {
            items: components["schemas"]["RankedAgent"][];
            next_cursor: string | null;
            /** @description How many were ranked. */
            total: number;
            /** @description How long ago the node chose the rows. */
            age_ms: number;
        };
        /** @description In reads of a queued task: why it is not running. */
        Waiting: {
            reason: components["schemas"]["WaitingReason"];
            /** @description For blocked and lane: a task that it waits for. */
            task_id?: string;
            /**
             * Format: date-time
             * @description When the reason ends, if that is known.
             */
            until?: string;
        };
        WaitingGroup: {
            reason: components["schemas"]["WaitingReason"];
            count: number;
            /**
             * Format: date-time
             * @description The earliest of its tasks.
             */
            until?: string;
            oldest: {
                id: string;
                /** Format: date-time */
                since: string;
            };
        };
        /** @enum {string} */
        WaitingReason: "blocked" | "lane" | "backoff" | "scheduled" | "paused" | "no-worker" | "max-running" | "rate" | "busy";
        /** @description A JSON merge patch: a field that is left out stays, and null resets it. */
        AgentPatch: {
            metadata?: components["schemas"]["MetadataPatch"] | null;
            /** @description How many of its tasks may run at a time. */
            max_running?: number | null;
            /** @description No task starts for this long. */
            pause_ms?: number | null;
            /** @description How many attempts all its workers together may start per minute. If it is left out, it stays. Needs feature level 3. */
            max_starts_per_minute?: number | null;
            /** @description Its tasks are for people, so GET /v1/agents leaves it out. If it is left out, it stays. Needs feature level 3. */
            manual?: boolean | null;
        };
        /** @description A kind of worker, without its counts. */
        AgentRow: {
            id: string;
            metadata: components["schemas"]["Metadata"];
            max_running: number | null;
            /** Format: date-time */
            paused_until: string | null;
            revision: number;
            /** Format: date-time */
            created_at: string;
            /** @description Left out below feature level 3. */
            max_starts_per_minute?: number | null;
            /** @description Left out below feature level 3. */
            manual?: boolean;
        };
        Append: {
            first_seq: number;
            last_seq: number;
            duplicate: boolean;
            session_created: boolean;
        };
        /**
         * @example {
         *       "create": {
         *         "user_id": "ada"
         *       },
         *       "events": [
         *         {
         *           "type": "message",
         *           "data": {
         *             "text": "hi"
         *           }
         *         }
         *       ]
         *     }
         */
        AppendRequest: {
            events: components["schemas"]["NewEvent"][];
            /** @description Append only if the log ends at this number; 0 for an empty log. */
            expected_seq?: number | null;
            /** @description First remove all events with higher numbers. */
            truncate_after?: number | null;
            /** @description A merge patch for the session's state. */
            state_patch?: components["schemas"]["JsonObject"] | null;
            /** @description Create the session if it does not exist. */
            create?: components["schemas"]["SessionFields"] | null;
        };
        Archives: {
            node: string;
            repositories: components["schemas"]["Repository"][];
            /** @description Null if the node was started without --mirror. */
            mirror: components["schemas"]["Mirror"] | null;
            items: components["schemas"]["FullBackup"][];
            next_cursor: null;
        };
        BackupRequest: {
            /** @description Of the repository. */
            number: number;
            request: number;
        };
        BackupRequests: {
            node: string;
            repositories: components["schemas"]["BackupRequest"][];
        };
        Caller: {
            name: string | null;
            /** @description Only of a user. */
            user_id?: string | null;
            rights: string[];
            /** @description Why the token was ignored, or names no user. */
            warning?: string;
        };
        CancelAgentRequest: {
            /** @description Only tasks of this type. Null or empty: only those without one. */
            type?: string | null;
            /** @description Tasks that changed after this revision are left alone. */
            max_revision: number;
            /** @description The next_cursor of the previous answer. */
            cursor?: string | null;
        };
        CancelAgentResult: {
            cancelled: number;
            more: boolean;
            next_cursor: string | null;
        };
        Change: {
            /** @description A path such as items/web/title. */
            resource: string;
            /** @enum {string} */
            action: "put" | "delete" | "touch" | "append" | "trim";
        };
        /** @description What one revision changed. */
        ChangeFrame: {
            revision: number;
            /** Format: date-time */
            time: string;
            changes: components["schemas"]["Change"][];
        };
        Claim: {
            epoch: number;
        };
        ClaimRequest: {
            /** @description A registered instance, as AGENT/INSTANCE. */
            holder: string;
            /** @description The epoch of its registration. */
            holder_epoch: number;
            /** @description Also take it from a live owner, if the session still has this epoch. */
            takeover?: number | null;
        };
        Cluster: {
            cluster_id: string;
            name: string;
            leader: string | null;
            term: number;
            revision: number;
            applied_index: number;
            members: components["schemas"]["Member"][];
            /** @description A sentence for people about each member that needs attention, as the answering node sees it. */
            warnings: string[];
            /** @description Hash of the answering node's state at its applied_index. Two nodes that show the same index must show the same hash. */
            state_hash: string;
            /** @description The feature level that the cluster uses; every member's program supports it. */
            feature_level: number;
            /**
             * @description Where the answering node archives to; local means only on its own disk.
             * @enum {string}
             */
            archive: "none" | "local" | "shared";
            /** @description How far the cluster's time, by which things expire, is ahead of the clocks of the voters; negative if it is behind. */
            clock_offset_ms: number;
            /** @description The node that archives to what all nodes share; null if nothing is shared. */
            archived_by: string | null;
            /** @description Age of the oldest change that is executed but not yet in the answering node's archive. */
            archive_lag_ms: number;
            /** @description Age of the oldest change that is executed but not yet in the mirror. */
            mirror_lag_ms: number;
            /** @description Whether /readyz of the answering node gives 200. */
            ready: boolean;
        };
        CompleteRequest: {
            /** @description The epoch that came with the task. */
            epoch: number;
            /** @description Any JSON value, up to 256 KiB. */
            result?: unknown;
        };
        CompletedTask: {
            id: string;
            /** @description The epoch that came with the task. */
            epoch: number;
            /** @description Any JSON value, up to 256 KiB. */
            result?: unknown;
        };
        /**
         * @example {
         *       "tasks": [
         *         {
         *           "agent_id": "greeter",
         *           "payload": "Ada"
         *         }
         *       ]
         *     }
         */
        CreateTasksRequest: {
            tasks: components["schemas"]["NewTask"][];
        };
        CreateTasksResult: {
            items: components["schemas"]["Task"][];
        };
        DeleteItemsResult: {
            deleted: number;
            more: boolean;
        };
        Draft: {
            parts: number;
        };
        /** @description Keep the first "from" parts of the draft, and add these. */
        DraftFrame: {
            id: string;
            from: number;
            parts: unknown[];
        };
        DraftRequest: {
            /** @description How many parts the draft has; 0 begins it anew. Otherwise 409 draft-conflict. */
            from: number;
            /** @description Any JSON values. Empty, with from 0: the draft ends. */
            parts: unknown[];
        };
        Erasure: {
            id: string;
            /** Format: date-time */
            requested_at: string;
            /**
             * Format: date-time
             * @description When nothing was left that a request could read; null: it is not done yet.
             */
            purged_at: string | null;
            /**
             * Format: date-time
             * @description After that, the nodes have no trace of the user in state, logs and journals.
             */
            traces_until: string | null;
            /**
             * Format: date-time
             * @description Until then, the archive can restore a state that has the user; null: there is no archive, or it is not done yet.
             */
            archives_until: string | null;
            /** @description How many of each. */
            deleted: components["schemas"]["ErasureCounts"];
        };
        ErasureCounts: {
            sessions: number;
            items: number;
            tasks: number;
            schedules: number;
        };
        ErasurePage: {
            items: components["schemas"]["Erasure"][];
            next_cursor: string | null;
        };
        ErrorFields: {
            /** @description Cut to 128 bytes. */
            type?: string | null;
            /** @description Cut to 2048 bytes. */
            message?: string | null;
        };
        /** @description A record in the log of a session. */
        Event: {
            seq: number;
            id: string | null;
            type: string;
            /** @description Any JSON value. */
            data: unknown;
            /** Format: date-time */
            created_at: string;
        };
        EventPage: {
            items: components["schemas"]["Event"][];
            next_cursor: string | null;
            /** @description The number of the last event in the log. */
            last_seq: number;
        };
        FailRequest: {
            /** @description The epoch that came with the task. */
            epoch: number;
            error?: components["schemas"]["ErrorFields"] | null;
            /** @description With false, no further attempt is made. Default: true. */
            retry?: boolean | null;
            /** @description Wait this long instead of the back-off. */
            delay_ms?: number | null;
        };
        FullBackup: {
            id: string;
            repository: string;
            name: string;
            index: number;
            revision: number;
            /** Format: date-time */
            time: string | null;
            /** Format: date-time */
            created_at: string | null;
            size_bytes: number;
            content_bytes: number;
            records: number;
            whole: boolean;
            pinned: boolean;
            /** Format: date-time */
            verified_at: string | null;
        };
        /** @description The epochs of the tasks that the instance works on, by their ids. */
        HeldTasks: {
            [key: string]: number;
        };
        Import: {
            id: string;
            mode: components["schemas"]["ImportMode"];
            /** @enum {string} */
            status: "running" | "done" | "discarded";
            next_batch: number;
            /** @description Lines so far. */
            imported: number;
            skipped: number;
            /** @description The lines of the last batch that were left out. */
            last_skipped: components["schemas"]["ImportSkip"][];
            /** Format: date-time */
            started_at: string;
            /** Format: date-time */
            updated_at: string;
        };
        /** @enum {string} */
        ImportMode: "create" | "replace" | "merge";
        ImportRequest: {
            /** @description The first line of an export. */
            header: components["schemas"]["JsonObject"];
            mode: components["schemas"]["ImportMode"];
            /** @description Agents and schedules arrive paused. */
            paused?: boolean | null;
            /** @description Accept that users who were erased since the header's time come back. */
            with_erased?: boolean | null;
        };
        ImportSkip: {
            line: number;
            /** @enum {string} */
            reason: "exists" | "changed" | "expired" | "quota" | "too-large";
        };
        /** @description A running process of an agent. */
        Instance: {
            id: string;
            agent_id: string;
            epoch: number;
            ttl_ms: number;
            address: string | null;
            metadata: components["schemas"]["Metadata"];
            /** Format: date-time */
            created_at: string;
            /** @description In reads: the number of its tasks. */
            running?: number;
        };
        InstanceFields: {
            /** @description How long the lease lasts after each poll. Default: 15000. */
            ttl_ms?: number | null;
            /** @description Where the process can be reached. */
            address?: string | null;
            metadata?: components["schemas"]["Metadata"] | null;
        };
        InstancePage: {
            items: components["schemas"]["Instance"][];
            next_cursor: string | null;
        };
        Issuer: {
            name: string;
            /** @description What its tokens have as "iss". */
            issuer: string;
            /** @description What tokens for this app have in the audience claim; with several, any of them. */
            audience: string | string[];
            /** @description The claim with the user's id; "sub" by default. */
            subject: string;
            /** @description A JWK set (RFC 7517), or one JWK, of up to 64 KiB. */
            keys: {
                [key: string]: unknown;
            };
            /** @description What each user may do. */
            rights: string[];
            /** @description Web pages that may call the API, like https://shop.example.com. */
            origins: string[];
            revision: number;
            /** Format: date-time */
            created_at: string;
            /** @description The claim with the audience, such as client_id or azp. */
            audience_claim: string;
        };
        /**
         * @example {
         *       "issuer": "https://id.example.com",
         *       "audience": "shop",
         *       "keys": {
         *         "keys": [
         *           {
         *             "kty": "OKP",
         *             "crv": "Ed25519",
         *             "x": "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"
         *           }
         *         ]
         *       },
         *       "rights": [
         *         "own:default"
         *       ]
         *     }
         */
        IssuerFields: {
            /** @description What its tokens have as "iss". */
            issuer: string;
            /** @description What tokens for this app have in the audience claim; with several, any of them. */
            audience: string | string[];
            /** @description The claim with the user's id; "sub" by default. */
            subject?: string | null;
            /** @description A JWK set (RFC 7517), or one JWK, of up to 64 KiB. */
            keys: {
                [key: string]: unknown;
            };
            /** @description What each user may do. */
            rights: string[];
            /** @description Web pages that may call the API, like https://shop.example.com. */
            origins?: string[] | null;
            /** @description The claim with the audience, such as client_id or azp. Default: "aud". */
            audience_claim?: string | null;
        };
        IssuerPage: {
            items: components["schemas"]["Issuer"][];
            next_cursor: string | null;
        };
        /** @description A field that is left out stays. */
        IssuerPatch: {
            /** @description What its tokens have as "iss". */
            issuer?: string;
            /** @description What tokens for this app have in the audience claim; with several, any of them. */
            audience?: string | string[];
            /** @description The claim with the user's id; "sub" by default. */
            subject?: string | null;
            /** @description A JWK set (RFC 7517), or one JWK, of up to 64 KiB. */
            keys?: {
                [key: string]: unknown;
            };
            /** @description What each user may do. */
            rights?: string[];
            /** @description Web pages that may call the API, like https://shop.example.com. */
            origins?: string[] | null;
            /** @description The claim with the audience, such as client_id or azp. */
            audience_claim?: string | null;
        };
        ItemPage: {
            items: components["schemas"]["ItemRow"][];
            next_cursor: string | null;
        };
        ItemRow: {
            key: string;
            revision: number;
            content_type: string;
            size_bytes: number;
            user_id: string | null;
            ttl_ms: number | null;
            /** Format: date-time */
            created_at: string;
            /** Format: date-time */
            updated_at: string;
            /** Format: date-time */
            expires_at: string | null;
            /** @description A JSON value, if it was asked for. */
            value?: unknown;
            /** @description A value of bytes, if it was asked for. */
            value_base64?: string;
        };
        /** @description Any JSON object. */
        JsonObject: {
            [key: string]: unknown;
        };
        Liveness: {
            live: boolean;
        };
        Member: {
            name: string;
            id: string;
            /** @enum {string} */
            role: "voter" | "standby" | "spare";
            peer_address: string | null;
            api_address: string | null;
            zone: string | null;
            version: string | null;
            match_index: number;
            lag: number;
            last_contact_ms: number | null;
            /** @description The member answers, can be reached, and is not short of disk space. */
            healthy: boolean;
            /** @description Free disk space of the member's data directory, as it said last; null if it is not known. */
            free_disk_bytes: number | null;
            /**
             * @description The role that the member is about to get; null if its role does not change.
             * @enum {string|null}
             */
            wanted: "voter" | "standby" | "spare" | "auto" | "removed" | null;
            /** @description The member never votes, and is removed when it stops or stays silent. Left out below feature level 3. */
            temporary?: boolean;
            /** @description The member must not become leader. */
            drained: boolean;
            /** @description The member needs a state transfer: it lacks log entries that the leader no longer has. */
            needs_state: boolean;
            /** @description Progress of the state transfer to the member; null if there is none. */
            receiving: components["schemas"]["StateTransfer"] | null;
            /** @description The highest feature level that the member's program supports; null if this node has not heard from it. */
            feature_level: number | null;
        };
        MemberChange: {
            name: string;
            id: string;
            done: boolean;
            detail: string | null;
        };
        /** @description Give either role, drained, or one or both addresses. */
        MemberPatch: {
            /** @enum {string} */
            role?: "voter" | "standby" | "spare";
            drained?: boolean;
            /** @description With drained: only if it is the member's turn to restart, as all other voters are healthy and no other member is drained. Else the answer is 202, and nothing has changed: send the request again. */
            for_restart?: boolean;
            /** @description Where the other nodes reach a member that was moved. A running member tells this itself. */
            peer_address?: string;
            /** @description Where clients reach a member that was moved. A running member tells this itself. */
            api_address?: string;
            /** @description Make the change even if other voters are down, as long as a majority is healthy. */
            force?: boolean;
        };
        /** @description Up to 16 pairs of strings. Names have 1 to 64 bytes, and values up to 512. */
        Metadata: {
            [key: string]: string;
        };
        /** @description Pairs to set. Null removes a pair. */
        MetadataPatch: {
            [key: string]: string | null;
        };
        /** @description The tables in PostgreSQL, as far as this node knows. */
        Mirror: {
            url: string;
            /** @description The node that mirrors; null if this node knows none. */
            mirrored_by: string | null;
            /** @enum {string} */
            activity: "waiting" | "standby" | "idle" | "writing" | "copying" | "failing";
            error: string | null;
            revision: number;
            /** Format: date-time */
            time: string | null;
            exact: boolean;
            lag_revisions: number;
            lag_ms: number;
        };
        /** @description A tenant. */
        Namespace: {
            name: string;
            revision: number;
            metadata: components["schemas"]["Metadata"];
            quotas: components["schemas"]["Quotas"];
            /** Format: date-time */
            created_at: string;
            stats?: components["schemas"]["Stats"];
            /** @description open, read-only or importing; later versions may add modes. Absent below feature level 3. */
            mode?: string;
        };
        NamespaceFields: {
            metadata?: components["schemas"]["Metadata"] | null;
            quotas?: components["schemas"]["Quotas"] | null;
        };
        NamespacePage: {
            items: components["schemas"]["Namespace"][];
            next_cursor: string | null;
            /** @description With sort: how many were ranked. */
            total?: number;
            /** @description With sort: how long ago the node chose the rows. */
            age_ms?: number;
        };
        /** @description A JSON merge patch: a field that is left out stays, and null resets it. */
        NamespacePatch: {
            metadata?: components["schemas"]["MetadataPatch"] | null;
            quotas?: components["schemas"]["Quotas"] | null;
            /**
             * @description A read-only namespace refuses all writes with 503 read-only.
             * @enum {string}
             */
            mode?: "open" | "read-only";
        };
        NewEvent: {
            /** @description Makes the append safe to repeat. Either all events have an id, or none has. */
            id?: string | null;
            type: string;
            /** @description Any JSON value that fits into the request's 4 MiB. More than 256 KiB needs feature level 3. */
            data: unknown;
        };
        NewMember: {
            name: string;
            /** @description HOST:PORT */
            peer_address: string;
            /** @description HOST:PORT */
            api_address: string;
            zone?: string | null;
            /**
             * @description null: the node joins as a standby and becomes a voter when it has caught up, if the cluster has fewer voters than --target-voters.
             * @enum {string|null}
             */
            role?: "voter" | "standby" | "spare" | null;
            /** @description What a node that was started with --invitation proves that with: END-KEY-HMAC. It is sent by the node itself. */
            invitation?: string | null;
            /** @description Take the place of the member with this name if it was silent for 30 s, all other voters are healthy, and the node has the authority of the cluster. It is sent by nodes with --replace-lost. */
            replace_lost?: boolean;
            /** @description Add the node as a temporary member. It is sent by nodes with --temporary, and needs feature level 3. */
            temporary?: boolean;
        };
        NewTask: {
            /** @description A known id creates nothing. Without an id, the server chooses one. */
            id?: string | null;
            agent_id: string;
            type?: string | null;
            /** @description Any JSON value, up to 256 KiB. */
            payload?: unknown;
            session_id?: string | null;
            user_id?: string | null;
            /** @description Tasks of a lane run in order. If it is left out, the lane is the session_id; null means no lane. */
            lane?: string | null;
            /** @description How many tasks of the lane run at a time. Default: 1. */
            parallel?: number | null;
            /** @description Default: "queue". */
            when_busy?: components["schemas"]["WhenBusy"] | null;
            /** @description A task that waits for the end of this one. */
            blocks?: string | null;
            /** @description One step counts like an hour of waiting. Default: 0. */
            priority?: number | null;
            delay_ms?: number | null;
            /**
             * Format: date-time
             * @description Not before this time.
             */
            run_at?: string | null;
            /** @description Default: 3. */
            max_attempts?: number | null;
            /** @description The wait after the first failed attempt. Default: 1000. */
            backoff_ms?: number | null;
            /** @description The longest time for one attempt. */
            timeout_ms?: number | null;
            /** @description How long the task is kept after its end. Default: 86400000. */
            retention_ms?: number | null;
            /** @description The longest wait between attempts. It must not be below backoff_ms. */
            max_backoff_ms?: number | null;
        };
        Operation: {
            /** @enum {string} */
            method: "GET" | "PUT" | "PATCH" | "POST" | "DELETE" | "CHECK";
            /** @description Path relative to the namespace, percent-encoded, with the query. */
            path: string;
            /** @description If-Match, If-None-Match, Session-Epoch and Task-Epoch. */
            headers?: {
                [key: string]: string;
            };
            /** @description Any JSON value. */
            body?: unknown;
            /** @description The value of an item, as bytes. */
            body_base64?: string;
            /**
             * @description If the conditions do not hold, leave this operation out and execute the others. A Session-Epoch, Task-Epoch or epoch that is not current is never skipped: it fails the transaction with 409 fenced.
             * @enum {string}
             */
            else?: "skip";
        };
        OperationResult: {
            status: number;
            /** @description Any JSON value. */
            body?: unknown;
            /** @description The new ETag with its quotes, as for If-Match. */
            etag?: string;
            /** @description The value that a GET has read, if it is bytes. */
            body_base64?: string;
            /** @description True if the operation was left out, as its conditions did not hold. */
            skipped?: boolean;
            /** @description Of a skipped operation: the current revision; null if the document does not exist. */
            revision?: number | null;
            /** @description Of a skipped append: the current end of the log. */
            last_seq?: number;
        };
        PollRequest: {
            /** @description The epoch of the registration. */
            epoch: number;
            holding?: components["schemas"]["HeldTasks"] | null;
            complete?: components["schemas"]["CompletedTask"][] | null;
            /** @description How many more tasks the instance can start. Default: 0. */
            take?: number | null;
            /** @description How long the response may wait for a task or a stop. Default: 0. */
            wait_ms?: number | null;
        };
        PollResult: {
            /** @description Tasks to start. */
            tasks: components["schemas"]["Task"][];
            /** @description Tasks to stop, by their ids. */
            stop: {
                [key: string]: components["schemas"]["StopReason"];
            };
        };
        /** @description With mark: nothing that matches has changed up to this revision. With reset: changes were missed, so list again. */
        PositionFrame: {
            revision: number;
        };
        /** @description An error (RFC 9457). */
        Problem: {
            /** @description A path such as /problems/fenced. It never changes, and every node explains it there. */
            type: string;
            title: string;
            status: number;
            detail: string;
            /** @description What is wrong: a parameter, a header, or a JSON pointer into the body. */
            field?: string;
            /** @description With precondition-failed: the current revision; null if the resource does not exist. */
            revision?: number | null;
            /** @description With sequence-conflict: the current end of the log. */
            last_seq?: number;
            /** @description With 429 and 503: when to try again. */
            retry_after_ms?: number;
            /** @description With not-ready: why, as fixed words. */
            causes?: string[];
            /** @description In a transaction: the index of the operation that failed. */
            op?: number;
            /** @description Why, as a fixed word. With member-refused: unreachable, name-taken, address-taken, other-cluster, not-joining, version, clock, removed, too-many, last-voter, quorum, incomplete, unhealthy, role, drained, busy, running. With fenced, for a task: no-task, restored, unknown-epoch, taken-over, worker-lost, timeout, requeued, succeeded, failed, cancelled. */
            reason?: string;
            /** @description With not-ready: a sentence for people about each member that needs attention. */
            details?: string[];
            /**
             * @description With quota-exceeded: its name.
             * @enum {string}
             */
            quota?: "max_bytes" | "max_tasks" | "max_answer_bytes";
            /** @description With quota-exceeded. */
            limit?: number;
            /** @description With quota-exceeded. */
            used?: number;
            /** @description With fenced and owned: the current epoch. */
            epoch?: number;
            /** @description With draft-conflict: how many parts the draft has. */
            parts?: number;
            /** @description With unauthenticated and forbidden: the right that is missing. */
            needs?: string;
            /** @description With busy: the task that is in the way. */
            task_id?: string;
            /** @description With owned: the owner, as AGENT/INSTANCE. */
            holder?: string;
            /** @description With owned: the address that the owner has registered. */
            address?: string | null;
            /**
             * Format: date-time
             * @description With deleted: when the session was deleted.
             */
            deleted_at?: string;
            /** @description With deleted, for the right admin: the name of the token or issuer that deleted it, or (erasure). */
            deleted_by?: string | null;
            /** @description In a batch of an import: the line that was refused. */
            line?: number;
            /** @description With erased-since: how many erasures the import would undo. */
            erasures?: number;
        };
        ProblemType: {
            type: string;
            status: number;
            title: string;
            explanation: string;
        };
        ProgressRequest: {
            /** @description The epoch that came with the task. */
            epoch: number;
            /** @description Any JSON value, up to 16 KiB. */
            progress?: unknown;
        };
        PurgeAgentRequest: {
            /** @enum {string} */
            status: "succeeded" | "failed" | "cancelled";
            /** @description Only tasks whose error has this type. Null or empty: only those without one. */
            error_type?: string | null;
            /** @description Tasks that changed after this revision are left alone. */
            max_revision: number;
            /** @description The next_cursor of the previous answer. */
            cursor?: string | null;
        };
        PurgeAgentResult: {
            purged: number;
            more: boolean;
            next_cursor: string | null;
        };
        /** @description Null: no limit. */
        Quotas: {
            /** @description Of what the namespace holds, as its statistics count it. */
            max_bytes?: number | null;
            /** @description Of unfinished tasks. */
            max_tasks?: number | null;
            /** @description Over all nodes. */
            writes_per_s?: number | null;
            /** @description Of the answers that are kept for Idempotency-Key. Needs feature level 3. */
            max_answer_bytes?: number | null;
        };
        /** @description Counts of the whole cluster in one step. */
        RateStep: {
            /**
             * Format: date-time
             * @description When the step began.
             */
            at: string;
            reads: number;
            writes: number;
            /** @description Responses with a status of 500 or above. */
            errors: number;
            /** @description Responses in each bucket of bounds_ms, and in one more for slower ones. Streams and long polls are left out. */
            response_times: number[];
            tasks_succeeded: number;
            tasks_failed: number;
            /** @description Who led at the end of the step. */
            leader: string | null;
        };
        /** @description What the members have counted since they started. */
        Rates: {
            step_ms: number;
            /** @description Upper bounds of the buckets of response time. */
            bounds_ms: number[];
            /** @description Steps that have ended, oldest first. */
            steps: components["schemas"]["RateStep"][];
            /** @description Members that are not included: they did not answer within 500 ms, or run an earlier version. */
            missing: string[];
        };
        /** @description A slow or audited request. */
        RecordedRequest: {
            /** @description Its Holdfast-Request-Id. */
            id: string;
            /** @description The member that answered it. */
            node: string;
            /**
             * Format: date-time
             * @description When it was answered.
             */
            at: string;
            /** @description The name of the token or issuer; null without a valid token. */
            token: string | null;
            method: string;
            /** @description The pattern of its path. */
            route: string | null;
            namespace: string | null;
            status: number;
            /** @description With kind=slow: the sum of the waits. */
            duration_ms?: number;
            waits?: components["schemas"]["RequestWaits"];
            /** @description With kind=audit: delete-session, delete-events, delete-prefix, erase-user, retry-tasks, cancel-tasks, purge-tasks, delete-namespace, administer, backup or refused. */
            action?: string;
            /** @description With kind=audit: the session, prefix, agent or other name. */
            target?: string | null;
            /** @description With kind=audit: the cause of a refusal, or a fact such as retried:12. */
            detail?: string | null;
        };
        /** @description What the members remember since they started. */
        RecordedRequests: {
            items: components["schemas"]["RecordedRequest"][];
            /** @description Members that are not included: they did not answer within 500 ms, or run an earlier version. */
            missing: string[];
        };
        /** @description What a slow request waited for. */
        RequestWaits: {
            /** @description For a leader to be elected, or to confirm a read. */
            leader_ms: number;
            /** @description For a majority to store the write. */
            commit_ms: number;
            /** @description For this node to execute the log and make the response. */
            execution_ms: number;
            /** @description For the client to send the request, or to read a large response. */
            client_ms: number;
        };
        ReadItemsRequest: {
            keys: string[];
        };
        ReadItemsResult: {
            items: components["schemas"]["ItemRow"][];
            /** @description The keys of which there is no item. */
            missing: string[];
            /** @description The keys that did not fit into 16 MiB: ask for them again. */
            remaining: string[];
        };
        Readiness: {
            ready: boolean;
            /** @description Fixed words, to which later versions may add: state-differs, states-split, clock-offset, archive-behind, mirror-behind, no-majority, no-leader, member-silent, member-unreachable, disk-nearly-full, member-not-encrypted, member-falls-behind, api-open, certificate-expires, certificate-unusable, archives-differ, mirrors-differ, time-zone-missing. */
            warnings?: string[];
            /** @description A sentence for people about each member, and each certificate, that needs attention. */
            details?: string[];
        };
        ReleaseSessionRequest: {
            epoch: number;
        };
        ReleaseTaskRequest: {
            /** @description The epoch that came with the task. */
            epoch: number;
            delay_ms?: number | null;
        };
        /** @description A place that the node archives to. */
        Repository: {
            number: number;
            url: string;
            local: boolean;
            encrypted: boolean;
            archived_by: string | null;
            /** @description waiting, standby, idle, delta, full, merging, pruning, verifying, or failing. */
            activity: string;
            error: string | null;
            index: number;
            revision: number;
            /** Format: date-time */
            time: string | null;
            lag_entries: number;
            lag_bytes: number;
            /** @description Age of the oldest change that is not archived. */
            lag_ms: number;
            /** @description The estimated time to restore everything. */
            restore_ms: number;
            fulls: number;
            deltas: number;
            merged: number;
            bytes: number;
            /**
             * Format: date-time
             * @description When the last test restore succeeded.
             */
            verified_at: string | null;
            verified_revision: number;
            verify_ms: number;
            /** @description The last request of archiveNow that is complete. */
            completed: number;
        };
        /** @description A body without any of these fields is ignored. The fields need feature level 3. */
        RetryAgentRequest: {
            /** @description Only tasks whose error has this type. Null or empty: only those without one. */
            error_type?: string | null;
            /** @description Tasks that changed after this revision are left alone. */
            max_revision?: number | null;
            /** @description The next_cursor of the previous answer. */
            cursor?: string | null;
        };
        RetryAgentResult: {
            retried: number;
            more: boolean;
            /** @description Absent if the request had none of its fields. */
            next_cursor?: string | null;
        };
        RetryTaskRequest: {
            /** @description A queued task skips its back-off or delay. Needs feature level 3. */
            now?: boolean | null;
        };
        /** @description Drop all events above this number. */
        RewindFrame: {
            after_seq: number;
        };
        /** @description Creates a task whenever its time has come. */
        Schedule: {
            id: string;
            cron: string;
            time_zone: string;
            paused: boolean;
            task: components["schemas"]["ScheduledTask"];
            /** Format: date-time */
            next_at: string | null;
            /** Format: date-time */
            last_at: string | null;
            revision: number;
            /** Format: date-time */
            created_at: string;
            /** @description A sentence about each thing in cron that may not do what was meant. */
            warnings: string[];
        };
        /**
         * @example {
         *       "cron": "0 9 * * mon-fri",
         *       "time_zone": "Europe/Berlin",
         *       "task": {
         *         "agent_id": "reporter"
         *       }
         *     }
         */
        ScheduleFields: {
            /**
             * @description A cron expression, or @every and a duration.
             * @example 0 9 * * mon-fri
             * @example @every 90s
             */
            cron: string;
            /**
             * @description A name, or an offset such as +05:30. Default: "UTC".
             * @example Europe/Berlin
             */
            time_zone?: string | null;
            /** @description If it is left out or null, a pause stays. Default: false. */
            paused?: boolean | null;
            task: components["schemas"]["ScheduledTaskFields"];
        };
        SchedulePage: {
            items: components["schemas"]["Schedule"][];
            next_cursor: string | null;
        };
        /** @description A field that is left out stays. The task is replaced as a whole. */
        SchedulePatch: {
            /**
             * @description A cron expression, or @every and a duration.
             * @example 0 9 * * mon-fri
             * @example @every 90s
             */
            cron?: string;
            /** @example Europe/Berlin */
            time_zone?: string | null;
            paused?: boolean | null;
            task?: components["schemas"]["ScheduledTaskFields"];
        };
        ScheduledTask: {
            agent_id: string;
            type: string | null;
            /** @description Any JSON value. */
            payload: unknown;
            session_id: string | null;
            user_id: string | null;
            lane: string | null;
            parallel: number;
            when_busy: components["schemas"]["WhenBusy"];
            priority: number;
            max_attempts: number;
            backoff_ms: number;
            timeout_ms: number | null;
            retention_ms: number;
            /** @description Only if it was given. */
            max_backoff_ms?: number;
        };
        /** @description The task that a schedule creates. */
        ScheduledTaskFields: {
            agent_id: string;
            type?: string | null;
            /** @description Any JSON value, up to 256 KiB. */
            payload?: unknown;
            session_id?: string | null;
            user_id?: string | null;
            /** @description If it is left out, the lane is the id of the schedule; null means no lane. */
            lane?: string | null;
            /** @description How many tasks of the lane run at a time. Default: 1. */
            parallel?: number | null;
            /** @description Default: "replace". */
            when_busy?: components["schemas"]["WhenBusy"] | null;
            /** @description One step counts like an hour of waiting. Default: 0. */
            priority?: number | null;
            /** @description Default: 3. */
            max_attempts?: number | null;
            /** @description The wait after the first failed attempt. Default: 1000. */
            backoff_ms?: number | null;
            /** @description The longest time for one attempt. */
            timeout_ms?: number | null;
            /** @description How long the task is kept after its end. Default: 86400000. */
            retention_ms?: number | null;
            /** @description The longest wait between attempts. It must not be below backoff_ms. */
            max_backoff_ms?: number | null;
        };
        /** @description A session with its state. */
        Session: components["schemas"]["SessionRow"] & {
            state: components["schemas"]["JsonObject"];
        };
        SessionCounts: {
            active: number;
            paused: number;
            closed: number;
        };
        SessionFields: {
            agent_id?: string | null;
            user_id?: string | null;
            /** @description A closed session accepts no events. Default: "active". */
            status?: components["schemas"]["SessionStatus"] | null;
            metadata?: components["schemas"]["Metadata"] | null;
            /** @description Up to 256 KiB. */
            state?: components["schemas"]["JsonObject"] | null;
            /** @description The time until the session expires. */
            ttl_ms?: number | null;
            /** @description Every write restarts that time. Default: true. */
            sliding?: boolean | null;
            /**
             * @description With owner, a write without Session-Epoch is refused. Default: "any".
             * @enum {string|null}
             */
            write_policy?: "any" | "owner" | null;
        };
        SessionOwner: {
            holder: string;
            address: string | null;
        };
        SessionPage: {
            items: components["schemas"]["SessionRow"][];
            next_cursor: string | null;
        };
        /** @description A JSON merge patch: a field that is left out stays, and null resets it. */
        SessionPatch: {
            agent_id?: string | null;
            user_id?: string | null;
            /** @description A closed session accepts no events. */
            status?: components["schemas"]["SessionStatus"] | null;
            metadata?: components["schemas"]["MetadataPatch"] | null;
            /** @description Up to 256 KiB. */
            state?: components["schemas"]["JsonObject"] | null;
            /** @description The time until the session expires. */
            ttl_ms?: number | null;
            /** @description Every write restarts that time. */
            sliding?: boolean | null;
            /**
             * @description With owner, a write without Session-Epoch is refused.
             * @enum {string|null}
             */
            write_policy?: "any" | "owner" | null;
        };
        /** @description A session without its state. */
        SessionRow: {
            id: string;
            agent_id: string | null;
            user_id: string | null;
            status: components["schemas"]["SessionStatus"];
            metadata: components["schemas"]["Metadata"];
            ttl_ms: number | null;
            sliding: boolean;
            /** @enum {string} */
            write_policy: "any" | "owner";
            revision: number;
            first_seq: number | null;
            last_seq: number;
            event_count: number;
            event_bytes: number;
            epoch: number;
            /** @description The instance that has claimed the session, as long as its lease lasts. */
            owner: components["schemas"]["SessionOwner"] | null;
            /** Format: date-time */
            created_at: string;
            /** Format: date-time */
            updated_at: string;
            /** Format: date-time */
            expires_at: string | null;
        };
        /** @enum {string} */
        SessionStatus: "active" | "paused" | "closed";
        StateTransfer: {
            from: string | null;
            bytes: number;
            total_bytes: number;
            /** @description Speed over the last seconds. */
            bytes_per_second: number;
            /** @description Log entries that the member still has to execute from the journal of the sender, after the snapshot; 0 while it receives the snapshot. */
            missing_steps: number;
        };
        /** @description What a namespace holds. */
        Stats: {
            sessions: components["schemas"]["SessionCounts"];
            events: number;
            items: number;
            bytes: number;
            /** @description Of the answers that are kept for Idempotency-Key. */
            answer_bytes: number;
            instances: number;
            tasks: components["schemas"]["TaskCounts"];
        };
        /**
         * @description cancelled: stop the work and end the task. gone: the task has ended, or another instance has it.
         * @enum {string}
         */
        StopReason: "cancelled" | "gone";
        /** @description A piece of work for an agent. */
        Task: {
            id: string;
            agent_id: string;
            type: string | null;
            session_id: string | null;
            user_id: string | null;
            lane: string | null;
            parallel: number;
            blocks: string | null;
            blocked_by: number;
            priority: number;
            status: components["schemas"]["TaskStatus"];
            attempt: number;
            max_attempts: number;
            epoch: number;
            /** @description The instance that has the task, as AGENT/INSTANCE. */
            holder: string | null;
            cancelling: boolean;
            /** @description Why the last attempt failed. */
            error: components["schemas"]["TaskError"] | null;
            /** Format: date-time */
            run_at: string;
            /** Format: date-time */
            created_at: string;
            /** Format: date-time */
            started_at: string | null;
            /** Format: date-time */
            ended_at: string | null;
            revision: number;
            /** @description From createTasks: the id was known, and nothing was created. */
            duplicate?: boolean;
            /** @description The last attempts that did not succeed, oldest first. Writes do not return it, and lists only with values. Left out below feature level 3. */
            attempts?: components["schemas"]["TaskAttempt"][];
            /** @description Any JSON value. Writes do not return it, and lists only with values. */
            payload?: unknown;
            /** @description Any JSON value. Writes do not return it, and lists only with values. */
            progress?: unknown;
            /** @description Any JSON value. Writes do not return it, and lists only with values. */
            result?: unknown;
            waiting?: components["schemas"]["Waiting"];
        };
        TaskAttempt: {
            attempt: number;
            /** @description AGENT/INSTANCE; null if no worker had the task. */
            holder: string | null;
            /** Format: date-time */
            started_at: string | null;
            /** Format: date-time */
            ended_at: string;
            error: components["schemas"]["TaskError"] | null;
        };
        TaskCounts: {
            queued: number;
            running: number;
            succeeded: number;
            failed: number;
            cancelled: number;
        };
        TaskError: {
            /** @description The worker's, or timeout or worker-lost. */
            type: string | null;
            message: string | null;
        };
        /** @description A task of the session has changed. */
        TaskFrame: {
            id: string;
            status: components["schemas"]["TaskStatus"];
            error: components["schemas"]["TaskError"] | null;
            type: string | null;
            agent_id: string;
            attempt: number;
            cancelling: boolean;
        };
        TaskPage: {
            items: components["schemas"]["Task"][];
            next_cursor: string | null;
        };
        /** @enum {string} */
        TaskStatus: "queued" | "running" | "succeeded" | "failed" | "cancelled";
        Token: {
            name: string;
            /** @description read:NAMESPACE, write:NAMESPACE, read, write, write:NAMESPACE/items/PREFIX/, monitor, backup or admin. */
            rights: string[];
            /** @description The SHA-256 of the token, as hexadecimal digits; of two while one replaces the other. */
            sha256: string[];
            revision: number;
            ttl_ms: number | null;
            /** Format: date-time */
            created_at: string;
            /** Format: date-time */
            expires_at: string | null;
        };
        /**
         * @example {
         *       "rights": [
         *         "write:default"
         *       ],
         *       "sha256": [
         *         "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08"
         *       ]
         *     }
         */
        TokenFields: {
            /** @description read:NAMESPACE, write:NAMESPACE, read, write, write:NAMESPACE/items/PREFIX/, monitor, backup or admin. */
            rights: string[];
            /** @description The SHA-256 of the token, as hexadecimal digits; of two while one replaces the other. */
            sha256?: string[];
            ttl_ms?: number | null;
        };
        TokenPage: {
            items: components["schemas"]["Token"][];
            next_cursor: string | null;
        };
        /** @description A field that is left out stays. */
        TokenPatch: {
            /** @description read:NAMESPACE, write:NAMESPACE, read, write, write:NAMESPACE/items/PREFIX/, monitor, backup or admin. */
            rights?: string[];
            /** @description The SHA-256 of the token, as hexadecimal digits; of two while one replaces the other. */
            sha256?: string[];
            ttl_ms?: number | null;
        };
        TouchRequest: {
            ttl_ms?: number | null;
        };
        /**
         * @example {
         *       "ops": [
         *         {
         *           "method": "PUT",
         *           "path": "items/a",
         *           "headers": {
         *             "If-None-Match": "*"
         *           },
         *           "else": "skip",
         *           "body": 1
         *         },
         *         {
         *           "method": "GET",
         *           "path": "items/a"
         *         }
         *       ]
         *     }
         */
        Transaction: {
            ops: components["schemas"]["Operation"][];
        };
        TransactionResult: {
            revision: number;
            results: components["schemas"]["OperationResult"][];
        };
        Transfer: {
            /** @description The name of the new leader, which must be a voter; null to let the cluster choose. */
            to?: string | null;
        };
        Trim: {
            deleted: number;
            first_seq: number | null;
            last_seq: number;
        };
        /**
         * @description What to do if the lane has an unfinished task.
         * @enum {string}
         */
        WhenBusy: "queue" | "replace" | "interrupt" | "reject";
    };
    responses: never;
    parameters: never;
    requestBodies: never;
    headers: never;
    pathItems: never;
}
export type $defs = Record<string, never>;
export type operations = Record<string, never>;
