// Generated from docs/openapi.json by "npm run types". Do not edit.
export type paths = Record<string, never>;
export type webhooks = Record<string, never>;
export interface components {
    schemas: {
        /** @description A kind of worker, with its instance count and task counts by status. */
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
             * @description When a task last reached the status failed.
             */
            last_failed_at: string | null;
        };
        AgentFields: {
            metadata?: components["schemas"]["Metadata"] | null;
            /** @description The maximum number of tasks that run concurrently. */
            max_running?: number | null;
            /** @description No task starts for this long. If omitted, an existing pause continues. */
            pause_ms?: number | null;
            /** @description The maximum attempts started per minute, across all workers. Unchanged if omitted. */
            max_starts_per_minute?: number | null;
            /** @description People handle its tasks, so GET /v1/agents excludes it. Unchanged if omitted. */
            manual?: boolean | null;
        };
        AgentPage: {
            items: components["schemas"]["Agent"][];
            next_cursor: string | null;
        };
        /** @description An agent's queued and failed tasks, grouped by cause. */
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
                /** @description False if the agent has more than 10000 failed tasks or 100 error types. */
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
            /** @description Counts for the last 20 minutes, oldest first. */
            per_minute: number[];
        };
        /** @description An agent with its namespace, and empty metadata. */
        RankedAgent: components["schemas"]["Agent"] & {
            namespace: string;
        };
        RankedAgentPage: {
            items: components["schemas"]["RankedAgent"][];
            next_cursor: string | null;
            /** @description The number of agents ranked. */
            total: number;
            /** @description The age of the ranking. */
            age_ms: number;
        };
        /** @description Why a queued task is not running. Returned only by reads. */
        Waiting: {
            reason: components["schemas"]["WaitingReason"];
            /** @description For blocked and lane: a task that it waits for. */
            task_id?: string;
            /**
             * Format: date-time
             * @description When the wait ends, if known.
             */
            until?: string;
        };
        WaitingGroup: {
            reason: components["schemas"]["WaitingReason"];
            count: number;
            /**
             * Format: date-time
             * @description The earliest "until" in the group.
             */
            until?: string;
            oldest: {
                id: string;
                /** Format: date-time */
                since: string;
            };
        };
        /** @enum {string} */
        WaitingReason: "blocked" | "lane" | "suspended" | "backoff" | "scheduled" | "read-only" | "paused" | "no-worker" | "max-running" | "rate" | "busy";
        /** @description A JSON merge patch: omitted fields are unchanged, and null resets a field. */
        AgentPatch: {
            metadata?: components["schemas"]["MetadataPatch"] | null;
            /** @description The maximum number of tasks that run concurrently. */
            max_running?: number | null;
            /** @description No task starts for this long. */
            pause_ms?: number | null;
            /** @description The maximum attempts started per minute, across all workers. Unchanged if omitted. */
            max_starts_per_minute?: number | null;
            /** @description People handle its tasks, so GET /v1/agents excludes it. Unchanged if omitted. */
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
            max_starts_per_minute: number | null;
            manual: boolean;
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
            /** @description Create the session if it does not exist. If it exists with a different user_id, the request returns 409 owner-differs. */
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
            /** @description The repository's number. */
            number: number;
            request: number;
        };
        BackupRequests: {
            node: string;
            repositories: components["schemas"]["BackupRequest"][];
        };
        Caller: {
            name: string | null;
            /** @description Present only for a user's token. */
            user_id?: string | null;
            rights: string[];
            /** @description Why the token was ignored, or identifies no user. */
            warning?: string;
        };
        CancelAgentRequest: {
            /** @description Only tasks of this type. Null or empty selects tasks without a type. */
            type?: string | null;
            /** @description Skip tasks that changed after this revision. */
            max_revision: number;
            /** @description The previous response's next_cursor. */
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
        /** @description The changes in one revision. */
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
            /** @description Take over from a live owner, if the session still has this epoch. */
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
            /** @description Human-readable messages about members that need attention, from the responding node's view. */
            warnings: string[];
            /** @description The hash of the responding node's state at applied_index. Nodes at the same index must have the same hash. */
            state_hash: string;
            /** @description The feature level that the cluster uses. Every member supports it. */
            feature_level: number;
            /**
             * @description Where the responding node archives; local means only on its own disk.
             * @enum {string}
             */
            archive: "none" | "local" | "shared";
            /** @description The time since the responding node last heard from a leader, or led; null if it has not since it started. */
            leader_contact_ms: number | null;
            /**
             * Format: date-time
             * @description The cluster time of the newest entry that the responding node has executed; null if there is none.
             */
            applied_time: string | null;
            /** @description How far cluster time, which determines expiry, is ahead of the voters' clocks; negative if behind. */
            clock_offset_ms: number;
            /** @description The node that writes the shared archive; null if there is none. */
            archived_by: string | null;
            /** @description Age of the oldest change that is missing from the archive, whichever node writes it. */
            archive_lag_ms: number;
            /** @description Age of the oldest executed change missing from the mirror. */
            mirror_lag_ms: number;
            /** @description Whether the responding node's /readyz returns 200. */
            ready: boolean;
        };
        CompleteRequest: {
            /** @description The epoch delivered with the task. */
            epoch: number;
            /** @description Any JSON value, up to 256 KiB. */
            result?: unknown;
        };
        CompletedTask: {
            id: string;
            /** @description The epoch delivered with the task. */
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
        DraftAddition: {
            session_id: string;
            /** @description The id of the future event. */
            id: string;
            /** @description The draft's current number of parts, or 0 to restart it. Any other value returns 409 draft-conflict. */
            from: number;
            /** @description Any JSON values. An empty array with from 0 ends the draft. */
            parts: unknown[];
            /** @description Like the Session-Epoch header. */
            session_epoch?: number | null;
            /** @description With task_epoch, it replaces the Task-Epoch header for this draft. */
            task_id?: string | null;
            /** @description The epoch that came with the task. */
            task_epoch?: number | null;
        };
        /** @description Status 200 and parts, or the problem that this draft would have caused alone. */
        DraftAdditionResult: {
            status: number;
            /** @description With 200 or draft-conflict: the draft's number of parts. */
            parts?: number;
            /** @description A path such as /problems/fenced. It never changes, and every node serves an explanation there. */
            type?: string;
            title?: string;
            detail?: string;
        } & {
            [key: string]: unknown;
        };
        DraftBatchRequest: {
            drafts: components["schemas"]["DraftAddition"][];
        };
        DraftBatchResult: {
            results: components["schemas"]["DraftAdditionResult"][];
        };
        /** @description Keep the draft's first "from" parts, and append these. */
        DraftFrame: {
            id: string;
            from: number;
            parts: unknown[];
        };
        DraftRequest: {
            /** @description The draft's current number of parts, or 0 to restart it. Any other value returns 409 draft-conflict. */
            from: number;
            /** @description Any JSON values. An empty array with from 0 ends the draft. */
            parts: unknown[];
        };
        Erasure: {
            id: string;
            /** Format: date-time */
            requested_at: string;
            /**
             * Format: date-time
             * @description When the last readable data was deleted; null until then.
             */
            purged_at: string | null;
            /**
             * Format: date-time
             * @description Until this time, the nodes' state, logs and journals can contain traces of the user.
             */
            traces_until: string | null;
            /**
             * Format: date-time
             * @description Until this time, the archive can restore the user's data. Null if there is no archive, or the erasure is unfinished.
             */
            archives_until: string | null;
            /** @description A hash of the user_id from 1 to 65535, which many ids share. Absent if it was not recorded. */
            user_hash?: number;
            /** @description The number deleted, by resource type. */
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
            /** @description Truncated to 128 bytes. */
            type?: string | null;
            /** @description Truncated to 2048 bytes. */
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
            /** @description The epoch delivered with the task. */
            epoch: number;
            error?: components["schemas"]["ErrorFields"] | null;
            /** @description If false, the task is not retried. Default: true. */
            retry?: boolean | null;
            /** @description Wait this long instead of the backoff. */
            delay_ms?: number | null;
        };
        FoundItem: {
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
            /** @description The JSON value, if requested. */
            value?: unknown;
            /** @description The cosine similarity. */
            score: number;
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
        /** @description The tasks that the instance is working on, as a map from id to epoch. */
        HeldTasks: {
            [key: string]: number;
        };
        Import: {
            id: string;
            mode: components["schemas"]["ImportMode"];
            /** @enum {string} */
            status: "running" | "done" | "discarded";
            next_batch: number;
            /** @description The number of lines imported so far. */
            imported: number;
            skipped: number;
            /** @description The lines skipped in the last batch. */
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
            /** @description Import agents and schedules paused. */
            paused?: boolean | null;
            /** @description Allow restoring users who were erased after the header's time. */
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
            /** @description The number of tasks that it holds. Returned only by reads. */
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
            /** @description The exact value of the "iss" claim. */
            issuer: string;
            /** @description The expected value of the audience claim. With several, one must match. */
            audience: string | string[];
            /** @description The claim that contains the user's id; "sub" by default. */
            subject: string;
            /** @description A JWK set (RFC 7517), or one JWK, of up to 64 KiB. */
            keys: {
                [key: string]: unknown;
            };
            /** @description What each user can do. */
            rights: string[];
            /** @description Origins of web pages that can call the API, such as https://shop.example.com. */
            origins: string[];
            revision: number;
            /** Format: date-time */
            created_at: string;
            /** @description The claim that contains the audience, such as client_id or azp. */
            audience_claim: string;
            /** @description The https URL of the JWK set, from which the nodes refresh the keys. Setting keys without it removes it. */
            keys_url?: string | null;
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
            /** @description The exact value of the "iss" claim. */
            issuer: string;
            /** @description The expected value of the audience claim. With several, one must match. */
            audience: string | string[];
            /** @description The claim that contains the user's id; "sub" by default. */
            subject?: string | null;
            /** @description A JWK set (RFC 7517), or one JWK, of up to 64 KiB. */
            keys: {
                [key: string]: unknown;
            };
            /** @description What each user can do. */
            rights: string[];
            /** @description Origins of web pages that can call the API, such as https://shop.example.com. */
            origins?: string[] | null;
            /** @description The claim that contains the audience, such as client_id or azp. Default: "aud". */
            audience_claim?: string | null;
            /** @description The https URL of the JWK set, from which the nodes refresh the keys. Setting keys without it removes it. */
            keys_url?: string | null;
        };
        IssuerPage: {
            items: components["schemas"]["Issuer"][];
            next_cursor: string | null;
        };
        /** @description Omitted fields are unchanged. */
        IssuerPatch: {
            /** @description The exact value of the "iss" claim. */
            issuer?: string;
            /** @description The expected value of the audience claim. With several, one must match. */
            audience?: string | string[];
            /** @description The claim that contains the user's id; "sub" by default. */
            subject?: string | null;
            /** @description A JWK set (RFC 7517), or one JWK, of up to 64 KiB. */
            keys?: {
                [key: string]: unknown;
            };
            /** @description What each user can do. */
            rights?: string[];
            /** @description Origins of web pages that can call the API, such as https://shop.example.com. */
            origins?: string[] | null;
            /** @description The claim that contains the audience, such as client_id or azp. */
            audience_claim?: string | null;
            /** @description The https URL of the JWK set, from which the nodes refresh the keys. Setting keys without it removes it. */
            keys_url?: string | null;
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
            /** @description The JSON value, if requested. */
            value?: unknown;
            /** @description The binary value, if requested. */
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
            /** @description The number of committed log entries that the member is not known to have. */
            lag: number;
            /** @description How long the responding node has known of the oldest of those entries; 0 if there are none. */
            lag_ms: number;
            /** @description The shortest of the last ten round trips from the responding node; null if none was measured. */
            round_trip_ms: number | null;
            /** @description How far the member's clock is ahead of the majority clock; negative if behind, and null if not known. */
            clock_offset_ms?: number | null;
            last_contact_ms: number | null;
            /** @description Whether the member is responsive, reachable, and has enough disk space. */
            healthy: boolean;
            /** @description The last reported free space for the member's data directory; null if unknown. */
            free_disk_bytes: number | null;
            /**
             * @description The member's pending role; null if no change is pending.
             * @enum {string|null}
             */
            wanted: "voter" | "standby" | "spare" | "auto" | "removed" | null;
            /** @description The member never votes, and is removed when it stops or stays unresponsive. */
            temporary: boolean;
            /** @description The member must not become leader. */
            drained: boolean;
            /** @description The member needs a state transfer: it lacks log entries that the leader no longer has. */
            needs_state: boolean;
            /** @description Progress of the state transfer to the member; null if there is none. */
            receiving: components["schemas"]["StateTransfer"] | null;
            /** @description The highest feature level that the member supports; null if this node has not heard from it. */
            feature_level: number | null;
        };
        MemberChange: {
            name: string;
            id: string;
            done: boolean;
            detail: string | null;
        };
        /** @description Pass either role, drained, or one or both addresses. */
        MemberPatch: {
            /** @enum {string} */
            role?: "voter" | "standby" | "spare";
            drained?: boolean;
            /** @description With drained: drain only if all other voters are healthy and no other member is drained. Otherwise returns 202 and changes nothing: repeat the request. */
            for_restart?: boolean;
            /** @description The new peer address of a member that has moved. A running member reports this itself. */
            peer_address?: string;
            /** @description The new client address of a member that has moved. A running member reports this itself. */
            api_address?: string;
            /** @description Make the change even if other voters are down, as long as a majority is healthy. */
            force?: boolean;
        };
        /** @description Up to 16 string pairs, with keys of 1 to 64 bytes and values of up to 512 bytes. */
        Metadata: {
            [key: string]: string;
        };
        /** @description Pairs to set. Null removes a pair. */
        MetadataPatch: {
            [key: string]: string | null;
        };
        /** @description The status of the PostgreSQL mirror, as known to this node. */
        Mirror: {
            url: string;
            /** @description The node that writes the mirror; null if unknown. */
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
            /** @description open, read-only or importing; later versions may add modes. */
            mode: string;
        };
        NamespaceFields: {
            metadata?: components["schemas"]["Metadata"] | null;
            quotas?: components["schemas"]["Quotas"] | null;
        };
        NamespacePage: {
            items: components["schemas"]["Namespace"][];
            next_cursor: string | null;
            /** @description With sort: the number of namespaces ranked. */
            total?: number;
            /** @description With sort: the age of the ranking. */
            age_ms?: number;
        };
        /** @description A JSON merge patch: omitted fields are unchanged, and null resets a field. */
        NamespacePatch: {
            metadata?: components["schemas"]["MetadataPatch"] | null;
            quotas?: components["schemas"]["Quotas"] | null;
            /**
             * @description A read-only namespace rejects all writes with 503 read-only.
             * @enum {string}
             */
            mode?: "open" | "read-only";
        };
        NewEvent: {
            /** @description Makes the append safe to retry. Give an id to all events or to none. */
            id?: string | null;
            type: string;
            /** @description Any JSON value that fits in the 4 MiB request. */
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
             * @description If null, the node joins as a standby, and becomes a voter after catching up if the cluster has fewer than --target-voters.
             * @enum {string|null}
             */
            role?: "voter" | "standby" | "spare" | null;
            /** @description Proof that the node was started with --invitation, as END-KEY-HMAC. The node sends this itself. */
            invitation?: string | null;
            /** @description Replace the member with this name if it has been unresponsive for 30 s, all other voters are healthy, and the node has the cluster's authority. Sent by nodes started with --replace-lost. */
            replace_lost?: boolean;
            /** @description Add the node as a temporary member. Sent by nodes started with --temporary. */
            temporary?: boolean;
        };
        NewTask: {
            /** @description If the id exists, nothing is created; if its task belongs to another agent or user, the request returns 409 owner-differs. If omitted, the server generates one. */
            id?: string | null;
            agent_id: string;
            type?: string | null;
            /** @description Any JSON value, up to 256 KiB. */
            payload?: unknown;
            session_id?: string | null;
            user_id?: string | null;
            /** @description Tasks in a lane run in order. If omitted, the lane is the session_id; null means no lane. */
            lane?: string | null;
            /** @description How many of the lane's tasks can run concurrently. Default: 1. */
            parallel?: number | null;
            /** @description Tasks of two different users do not replace each other. Default: "queue". */
            when_busy?: components["schemas"]["WhenBusy"] | null;
            /** @description The id of a task that waits for this one to finish. */
            blocks?: string | null;
            /** @description The id of an unfinished task whose child this one is. Excludes blocks and lane. */
            parent?: string | null;
            /** @description Each step counts as one hour of waiting. Default: 0. */
            priority?: number | null;
            delay_ms?: number | null;
            /**
             * Format: date-time
             * @description The earliest start time.
             */
            run_at?: string | null;
            /** @description Default: 3. */
            max_attempts?: number | null;
            /** @description The delay after the first failed attempt. Default: 1000. */
            backoff_ms?: number | null;
            /** @description The time limit for one attempt. */
            timeout_ms?: number | null;
            /** @description How long the finished task is kept. Default: 86400000. */
            retention_ms?: number | null;
            /** @description The maximum delay between attempts. Must be at least backoff_ms. */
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
            /** @description A binary item value, in base64. */
            body_base64?: string;
            /**
             * @description If the conditions fail, skip this operation and execute the others. An outdated Session-Epoch, Task-Epoch or epoch always fails the transaction with 409 fenced. It also skips a refused signal, and is invalid on a step.
             * @enum {string}
             */
            else?: "skip";
        };
        OperationResult: {
            status: number;
            /** @description Any JSON value. */
            body?: unknown;
            /** @description The new ETag, quoted for use in If-Match. */
            etag?: string;
            /** @description The value that a GET read, if it is binary. */
            body_base64?: string;
            /** @description True if the operation was skipped because its conditions failed. */
            skipped?: boolean;
            /** @description For a skipped operation: the current revision, or null if the resource does not exist. */
            revision?: number | null;
            /** @description For a skipped append: the log's last sequence number. */
            last_seq?: number;
        };
        PollRequest: {
            /** @description The epoch of the registration. */
            epoch: number;
            holding?: components["schemas"]["HeldTasks"] | null;
            complete?: components["schemas"]["CompletedTask"][] | null;
            /** @description How many more tasks the instance can start. Default: 0. */
            take?: number | null;
            /** @description How long to wait for a task or a stop. Default: 0. */
            wait_ms?: number | null;
        };
        PollResult: {
            /** @description Tasks to start. */
            tasks: components["schemas"]["Task"][];
            /** @description Tasks to stop, keyed by id. */
            stop: {
                [key: string]: components["schemas"]["StopReason"];
            };
        };
        /** @description mark: no matching changes up to this revision. reset: changes were missed, so list the resources again. */
        PositionFrame: {
            revision: number;
        };
        /** @description An error (RFC 9457). */
        Problem: {
            /** @description A path such as /problems/fenced. It never changes, and every node serves an explanation there. */
            type: string;
            title: string;
            status: number;
            detail: string;
            /** @description The invalid input: a parameter, a header, or a JSON pointer into the body. */
            field?: string;
            /** @description With precondition-failed: the current revision; null if the resource does not exist. */
            revision?: number | null;
            /** @description With sequence-conflict: the log's last sequence number. */
            last_seq?: number;
            /** @description With 429 and 503: how long to wait before retrying. */
            retry_after_ms?: number;
            /** @description With not-ready: machine-readable causes. */
            causes?: string[];
            /** @description In a transaction: the index of the failed operation. */
            op?: number;
            /** @description A machine-readable reason. With member-refused: unreachable, name-taken, address-taken, other-cluster, not-joining, version, clock, removed, too-many, last-voter, quorum, incomplete, unhealthy, role, drained, busy, running. With fenced, for a task: no-task, restored, unknown-epoch, taken-over, worker-lost, timeout, requeued, succeeded, failed, cancelled, no-holder. */
            reason?: string;
            /**
             * @description With quota-exceeded: the quota's name.
             * @enum {string}
             */
            quota?: "max_bytes" | "max_tasks" | "max_answer_bytes";
            /** @description With quota-exceeded. */
            limit?: number;
            /** @description With quota-exceeded. */
            used?: number;
            /** @description With fenced and owned: the current epoch. */
            epoch?: number;
            /** @description With draft-conflict: the draft's number of parts. */
            parts?: number;
            /** @description With unauthenticated and forbidden: the required right. */
            needs?: string;
            /** @description With busy: the conflicting task. With owner-differs: the id that another task has. */
            task_id?: string;
            /** @description With not-found: the session that the item's key names. With owner-differs: the session of the new task. */
            session_id?: string;
            /** @description With owned: the owner, as AGENT/INSTANCE. */
            holder?: string;
            /** @description With owned: the owner's registered address. */
            address?: string | null;
            /**
             * Format: date-time
             * @description With deleted: when the session was deleted.
             */
            deleted_at?: string;
            /** @description With deleted, for admins: the name of the token or issuer that deleted the session, anonymous, or (erasure). */
            deleted_by?: string | null;
            /** @description In an import batch: the rejected line. */
            line?: number;
            /** @description With erased-since: how many erasures the import would undo. */
            erasures?: number;
            /** @description The item with the invalid vector. */
            key?: string;
        };
        ProblemType: {
            type: string;
            status: number;
            title: string;
            explanation: string;
        };
        ProgressRequest: {
            /** @description The epoch delivered with the task. */
            epoch: number;
            /** @description Any JSON value, up to 16 KiB. */
            progress?: unknown;
        };
        PurgeAgentRequest: {
            /** @enum {string} */
            status: "succeeded" | "failed" | "cancelled";
            /** @description Only tasks with this error type. Null or empty selects tasks without one. */
            error_type?: string | null;
            /** @description Skip tasks that changed after this revision. */
            max_revision: number;
            /** @description The previous response's next_cursor. */
            cursor?: string | null;
        };
        PurgeAgentResult: {
            purged: number;
            more: boolean;
            next_cursor: string | null;
        };
        /** @description Null means no limit. */
        Quotas: {
            /** @description The limit on bytes in the namespace's statistics. */
            max_bytes?: number | null;
            /** @description The limit on unfinished tasks. */
            max_tasks?: number | null;
            /** @description The write rate limit, across all nodes. */
            writes_per_s?: number | null;
            /** @description The limit on responses stored for idempotency keys. */
            max_answer_bytes?: number | null;
        };
        /** @description Cluster-wide counts for one interval. */
        RateStep: {
            /**
             * Format: date-time
             * @description The start of the interval.
             */
            at: string;
            reads: number;
            writes: number;
            /** @description Responses with a status of 500 or above. */
            errors: number;
            /** @description Response counts for each bucket in bounds_ms, plus one bucket for slower responses. Excludes streams and long polls. */
            response_times: number[];
            tasks_succeeded: number;
            tasks_failed: number;
            /** @description The leader at the end of the interval. */
            leader: string | null;
        };
        /** @description Statistics that the members have collected since they started. */
        Rates: {
            step_ms: number;
            /** @description Upper bounds of the response time buckets. */
            bounds_ms: number[];
            /** @description Completed intervals, oldest first. */
            steps: components["schemas"]["RateStep"][];
            /** @description Members excluded because they did not respond within 500 ms plus three round trips. */
            missing: string[];
        };
        /** @description A slow or audited request. */
        RecordedRequest: {
            /** @description Its Holdfast-Request-Id. */
            id: string;
            /** @description The member that handled it. */
            node: string;
            /**
             * Format: date-time
             * @description When the response was sent.
             */
            at: string;
            /** @description The name of the token or issuer; null without a valid token. */
            token: string | null;
            method: string;
            /** @description The path pattern. */
            route: string | null;
            namespace: string | null;
            status: number;
            /** @description With kind=slow: the sum of the waits. */
            duration_ms?: number;
            waits?: components["schemas"]["RequestWaits"];
            /** @description With kind=audit: delete-session, delete-events, delete-prefix, erase-user, retry-tasks, cancel-tasks, purge-tasks, delete-namespace, replace-namespace, administer, backup or refused. */
            action?: string;
            /** @description With kind=audit: the session, prefix, agent or other name. */
            target?: string | null;
            /** @description With kind=audit: why the request was denied, or a result such as retried:12. */
            detail?: string | null;
        };
        /** @description Requests that the members have recorded since they started. */
        RecordedRequests: {
            items: components["schemas"]["RecordedRequest"][];
            /** @description Members excluded because they did not respond within 500 ms plus three round trips. */
            missing: string[];
        };
        /** @description What a slow request waited for. */
        RequestWaits: {
            /** @description Waiting for a leader to be elected, or to confirm a read. */
            leader_ms: number;
            /** @description Waiting for a majority to store the write. */
            commit_ms: number;
            /** @description Waiting for this node to execute the log and build the response. */
            execution_ms: number;
            /** @description Waiting for the client to send the request, or to read a large response. */
            client_ms: number;
        };
        ReadItemsRequest: {
            keys: string[];
        };
        ReadItemsResult: {
            items: components["schemas"]["ItemRow"][];
            /** @description The keys that do not exist. */
            missing: string[];
            /** @description The keys that did not fit in 16 MiB. Request them again. */
            remaining: string[];
        };
        Readiness: {
            ready: boolean;
            /** @description Machine-readable warnings; later versions may add more: state-differs, states-split, clock-offset, time-held, member-clock, archive-behind, archive-space-low, archive-retention-short, archive-retention-lowered, archive-retention-differs, archive-unused, archive-unverified, restore-slow, archive-unprotected, issuer-keys-failing, mirror-failing, sentry-failing, mirror-behind, no-majority, no-leader, member-silent, member-unreachable, disk-nearly-full, member-not-encrypted, member-falls-behind, member-lags, member-copied, member-in-doubt, member-damaged, member-diverged, transfer-failing, api-open, join-missing, zone-has-majority, replaced-data, certificate-expires, certificate-unusable, archives-differ, mirrors-differ, time-zone-missing. */
            warnings?: string[];
        };
        ReleaseSessionRequest: {
            epoch: number;
        };
        ReleaseTaskRequest: {
            /** @description The epoch delivered with the task. */
            epoch: number;
            delay_ms?: number | null;
        };
        /** @description A location that the node archives to. */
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
            /** @description Age of the oldest unarchived change. */
            lag_ms: number;
            /** @description The estimated duration of a full restore. */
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
            /** @description The number of the last completed archiveNow request. */
            completed: number;
        };
        /** @description Every body is parsed, and an unknown field is refused with 400. Without a body, or with {}, all failed tasks are selected. */
        RetryAgentRequest: {
            /** @description Only tasks with this error type. Null or empty selects tasks without one. */
            error_type?: string | null;
            /** @description Skip tasks that changed after this revision. */
            max_revision?: number | null;
            /** @description The previous response's next_cursor. */
            cursor?: string | null;
        };
        RetryAgentResult: {
            retried: number;
            more: boolean;
            /** @description Absent if the request had none of its fields. */
            next_cursor?: string | null;
        };
        RetryTaskRequest: {
            /** @description Let a queued task skip its backoff or delay. */
            now?: boolean | null;
        };
        /** @description Discard all events above this number. */
        RewindFrame: {
            after_seq: number;
        };
        /** @description Creates tasks at recurring times. */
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
            /** @description Messages about parts of cron that are valid but probably unintended. */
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
             * @description A cron expression, or @every and a duration. Each number of the duration needs a unit: @every 1h30 is refused with 400. A stored or imported schedule with such a duration keeps its interval, and has a warning. The same holds for a space between * and / among more than five fields, and for cron(...) with six fields that ends with * and has no ?.
             * @example 0 9 * * mon-fri
             * @example @every 90s
             */
            cron: string;
            /**
             * @description A name, or an offset such as +05:30. Default: "UTC".
             * @example Europe/Berlin
             */
            time_zone?: string | null;
            /** @description If omitted or null, a paused schedule stays paused. Default: false. */
            paused?: boolean | null;
            task: components["schemas"]["ScheduledTaskFields"];
        };
        SchedulePage: {
            items: components["schemas"]["Schedule"][];
            next_cursor: string | null;
        };
        /** @description Omitted fields are unchanged. task is replaced, not merged. */
        SchedulePatch: {
            /**
             * @description A cron expression, or @every and a duration. Each number of the duration needs a unit: @every 1h30 is refused with 400. A stored or imported schedule with such a duration keeps its interval, and has a warning. The same holds for a space between * and / among more than five fields, and for cron(...) with six fields that ends with * and has no ?.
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
            /** @description Present only if it was set. */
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
            /** @description If omitted or equal to the schedule's id, the lane is the session_id, or else the schedule's id; null means no lane. */
            lane?: string | null;
            /** @description How many of the lane's tasks can run concurrently. Default: 1. */
            parallel?: number | null;
            /** @description Default: "replace". */
            when_busy?: components["schemas"]["WhenBusy"] | null;
            /** @description Each step counts as one hour of waiting. Default: 0. */
            priority?: number | null;
            /** @description Default: 3. */
            max_attempts?: number | null;
            /** @description The delay after the first failed attempt. Default: 1000. */
            backoff_ms?: number | null;
            /** @description The time limit for one attempt. */
            timeout_ms?: number | null;
            /** @description How long the finished task is kept. Default: 86400000. */
            retention_ms?: number | null;
            /** @description The maximum delay between attempts. Must be at least backoff_ms. */
            max_backoff_ms?: number | null;
        };
        SearchItemsRequest: {
            prefix: string;
            /** @description The top-level member of each value that holds its vector. Omit both field and vector to find the newest items. */
            field?: string;
            vector?: number[];
            filter?: components["schemas"]["JsonObject"];
            /** @description 10 by default. */
            limit?: number;
            /** @description False omits the values. */
            values?: boolean;
            /** @description Count items with invalid vectors as skipped, instead of failing. */
            skip_invalid?: boolean;
        };
        SearchItemsResult: {
            items: components["schemas"]["FoundItem"][];
            /** @description All items below the prefix. */
            scanned: number;
            /** @description Items that pass the filter, but have no usable vector. */
            skipped: number;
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
            /** @description Whether every write restarts the time-to-live. Default: true. */
            sliding?: boolean | null;
            /**
             * @description With owner, writes without Session-Epoch are rejected. Default: "any".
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
        /** @description A JSON merge patch: omitted fields are unchanged, and null resets a field. */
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
            /** @description Whether every write restarts the time-to-live. */
            sliding?: boolean | null;
            /**
             * @description With owner, writes without Session-Epoch are rejected.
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
            /** @description The instance that has claimed the session, until its lease expires. */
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
            /** @description The rate over the last few seconds. */
            bytes_per_second: number;
            /** @description Log entries from the sender's journal that the member must still execute after the snapshot; 0 while it receives the snapshot. */
            missing_steps: number;
        };
        /** @description A namespace's statistics. */
        Stats: {
            sessions: components["schemas"]["SessionCounts"];
            events: number;
            items: number;
            bytes: number;
            /** @description The size of the responses stored for idempotency keys. */
            answer_bytes: number;
            instances: number;
            tasks: components["schemas"]["TaskCounts"];
        };
        SignalRequest: {
            /** @description The name of the wait. */
            name: string;
            /** @description Any JSON value, up to 256 KiB. */
            value?: unknown;
        };
        /** @enum {string} */
        StepKind: "step" | "wait";
        StepPage: {
            items: components["schemas"]["StepRecord"][];
            next_cursor: string | null;
        };
        /** @description A stored step or wait of a task. */
        StepRecord: {
            kind: components["schemas"]["StepKind"];
            name: string;
            /** @description Counts the task's records in order of creation. */
            seq: number;
            /** @enum {string} */
            status: "done" | "failed" | "waiting" | "timed_out";
            /** @description Any JSON value. Omitted by writes, and by lists without values. */
            value?: unknown;
            error: components["schemas"]["TaskError"] | null;
            /**
             * Format: date-time
             * @description The deadline of a wait.
             */
            until: string | null;
            /** Format: date-time */
            created_at: string;
            /** Format: date-time */
            ended_at: string | null;
        };
        StepRequest: {
            /** @description The epoch delivered with the task. */
            epoch: number;
            name: string;
            /** @description Any JSON value. It must be null if there is an error. */
            value?: unknown;
            error?: components["schemas"]["ErrorFields"] | null;
        };
        SuspendRequest: {
            /** @description The epoch delivered with the task. */
            epoch: number;
            name: string;
            /** @description How long to wait. Ignored if the wait already exists. */
            timeout_ms: number;
            /** @description Also make the task due when it has no unfinished children. The wait stays open. */
            children?: boolean | null;
        };
        /**
         * @description cancelled: stop the work and end the task. gone: the attempt has ended, or another instance has the task.
         * @enum {string}
         */
        StopReason: "cancelled" | "gone";
        /** @description A unit of work for an agent. */
        Task: {
            id: string;
            agent_id: string;
            type: string | null;
            session_id: string | null;
            user_id: string | null;
            lane: string | null;
            parallel: number;
            blocks: string | null;
            /** @description The task whose child this one is. */
            parent: string | null;
            blocked_by: number;
            priority: number;
            status: components["schemas"]["TaskStatus"];
            attempt: number;
            max_attempts: number;
            /** @description The delay after the first failed attempt. */
            backoff_ms: number;
            /** @description The maximum backoff, or null for the default. */
            max_backoff_ms: number | null;
            /** @description The time limit for one attempt. */
            timeout_ms: number | null;
            /** @description How long the finished task is kept. */
            retention_ms: number;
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
            /** @description From createTasks: the id already existed, so nothing was created. */
            duplicate?: boolean;
            /** @description The latest unsuccessful attempts, oldest first. Omitted by writes, and by lists without values. */
            attempts?: components["schemas"]["TaskAttempt"][];
            /** @description Any JSON value. Omitted by writes, and by lists without values. */
            payload?: unknown;
            /** @description Any JSON value. Omitted by writes, and by lists without values. */
            progress?: unknown;
            /** @description Any JSON value. Omitted by writes, and by lists without values. */
            result?: unknown;
            waiting?: components["schemas"]["Waiting"];
            /** @description The number of its steps and waits. */
            steps: number;
            /** @description The size of their names, values and errors. */
            step_bytes: number;
            /** @description The name of the wait for which the task is queued. */
            suspended_on: string | null;
            /** @description The number of its unfinished children. */
            children: number;
            /** @description The task is suspended, and becomes due when its last child finishes. */
            waits_for_children: boolean;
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
            /** @description The type that the worker reported, or timeout or worker-lost. */
            type: string | null;
            message: string | null;
        };
        /** @description A task of the session has changed. The message of its error is null unless the error's type is Fail. */
        TaskFrame: {
            id: string;
            status: components["schemas"]["TaskStatus"];
            error: components["schemas"]["TaskError"] | null;
            type: string | null;
            agent_id: string;
            attempt: number;
            cancelling: boolean;
            /** @description Whether the task waits for a signal. */
            suspended: boolean;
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
            /** @description The secret's SHA-256 in hexadecimal. Two entries during a rotation. */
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
            /** @description The secret's SHA-256 in hexadecimal. Two entries during a rotation. */
            sha256?: string[];
            ttl_ms?: number | null;
        };
        TokenPage: {
            items: components["schemas"]["Token"][];
            next_cursor: string | null;
        };
        /** @description Omitted fields are unchanged. */
        TokenPatch: {
            /** @description read:NAMESPACE, write:NAMESPACE, read, write, write:NAMESPACE/items/PREFIX/, monitor, backup or admin. */
            rights?: string[];
            /** @description The secret's SHA-256 in hexadecimal. Two entries during a rotation. */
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
        TimeConsent: {
            /**
             * Format: date
             * @description Today's date. It must be within a day of the voters' clocks.
             */
            date: string;
        };
        TimeStep: {
            /** @description Whether this request has waited for a step. */
            stepped: boolean;
            done: boolean;
            detail: string | null;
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
