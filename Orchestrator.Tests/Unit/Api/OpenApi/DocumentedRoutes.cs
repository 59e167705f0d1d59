using Orchestrator.Contracts;
using Orchestrator.Manager.Api.Metrics;

namespace Orchestrator.Tests.Unit.Api.OpenApi;

/// <summary>Every route of the API socket is either in <see cref="Own"/> or in <see cref="DockerPaths"/>.</summary>
internal static class DocumentedRoutes
{
    private const string Binary = "application/octet-stream";

    private static readonly RouteParameter ServiceId = new("id", "Name, ID or ID prefix of the service.");
    private static readonly RouteParameter UsagePeriod = new("period", "Seconds before now, from 60 to 14 days. Default: 3600.", "integer");
    private static readonly RouteParameter UsageStep = new("step", "Seconds per value: a multiple of the resolution that is kept for the period.", "integer");
    private static readonly RouteParameter WebhookId = new("id", "Name, ID or ID prefix of the event webhook.");
    private static readonly RouteParameter VolumeName = new("name", "Name of the volume.");

    private static readonly RouteParameter ServiceVersion = new(
        "version", "`Version.Index` of the service as last read. An outdated value fails with `version_conflict`.",
        "integer", Required: true);

    /// <summary>Listed in full, because swarmnet also has routes below Docker's paths.</summary>
    public static string[] DockerPaths { get; } =
    [
        "/_ping", "/auth", "/distribution/{**name}", "/events", "/info", "/version",
        "/configs", "/configs/create", "/configs/{id}", "/configs/{id}/update",
        "/containers/json", "/containers/create", "/containers/prune", "/commit",
        .. from prefix in new[] { "/containers/{id}", "/containers/{node}/{id}" }
           from action in ("/json /stats /wait /logs /top /archive /export /changes /exec /attach /attach/ws /resize "
               + "/start /stop /restart /kill /pause /unpause /update /rename ").Split(' ')
           select prefix + action,
        "/exec/{id}/json", "/exec/{id}/start", "/exec/{id}/resize",
        "/images/json", "/images/get", "/images/search", "/images/create", "/images/load", "/images/prune", "/images/{**id}",
        "/build", "/build/cancel", "/build/prune", "/session", "/grpc", "/plugins", "/plugins/{**id}", "/system/df",
        "/networks", "/networks/create", "/networks/prune", "/networks/{id}", "/networks/{id}/connect",
        "/networks/{id}/disconnect",
        "/nodes", "/nodes/{id}", "/nodes/{id}/update",
        "/secrets", "/secrets/create", "/secrets/{id}", "/secrets/{id}/update",
        "/services", "/services/create", "/services/{id}", "/services/{id}/logs", "/services/{id}/update",
        "/swarm", "/swarm/init", "/swarm/join", "/swarm/leave", "/swarm/unlock", "/swarm/unlockkey", "/swarm/update",
        "/tasks", "/tasks/{id}", "/tasks/{id}/logs",
        "/volumes", "/volumes/create", "/volumes/prune", "/volumes/{**id}",
        "/{**path}",
    ];

    public static RouteRow[] Own { get; } =
    [
        .. Services(), .. Placement(), .. Volumes(), .. VolumeMoveRoutes.Rows, .. PathRoutes.Rows,
        .. Versions("secret", "Secret"), .. Versions("config", "Config"),
        .. Webhooks(), .. Tokens(), .. Monitoring(), .. Recovery(), .. TaskAccessRoutes.Rows, .. ImageRoutes.Rows,
        .. AccessRoutes.Rows, .. ExtensionRoutes.Rows, .. DomainRoutes.Rows, .. CertificateRoutes.Rows, .. TrafficRoutes.Rows,
        .. PluginRouteRows.Rows, .. StackHistoryRoutes.Rows,
        .. ServiceAccountRoutes.Rows, .. ServiceNameRouteRows.Rows, .. OidcRoutes.Rows, .. BackupRoutes.Rows,
        .. ReplacementRoutes.Rows,
    ];

    private static RouteRow[] Services() =>
    [
        new("GET /swarmnet/v1/services/{id}/revisions", "listServiceRevisions", "List the stored revisions of a service")
        {
            Parameters = [ServiceId, new("spec", "Number of the revision whose spec is included", "integer"), ExtensionRoutes.ShowValues],
            Response = RouteBody.Of(WireJson.Default.IReadOnlyListRevisionDto),
            Errors = [404],
        },
        new("GET /swarmnet/v1/services/{id}/usage", "getServiceUsage", "Get the usage history of a service")
        {
            Parameters = [ServiceId, UsagePeriod, UsageStep],
            Response = RouteBody.Of(UsageHistoryJson.Wire.UsageHistoryDto),
            Errors = [400, 404],
        },
        new("GET /swarmnet/v1/nodes/{id}/usage", "getNodeUsage", "Get the usage history of a node")
        {
            Parameters = [new("id", "Name, ID or ID prefix of the node."), UsagePeriod, UsageStep],
            Response = RouteBody.Of(UsageHistoryJson.Wire.UsageHistoryDto),
            Errors = [400, 404],
        },
        new("GET /swarmnet/v1/services/{id}/recommendation", "getRecommendation", "Propose reservations and limits for a service")
        {
            Parameters = [ServiceId, new("period", "Seconds of history to use. Default and maximum: 14 days.", "integer")],
            Response = RouteBody.Of(UsageHistoryJson.Wire.RecommendationDto),
            Errors = [400, 404],
        },
        new("POST /swarmnet/v1/services/{id}/changes", "planServiceUpdate", "Preview an update of a service")
        {
            Parameters = [ServiceId, ExtensionRoutes.SkipAdmission, ExtensionRoutes.ShowValues],
            Request = RouteBody.Of(WireJson.Default.ServiceSpecDto),
            Response = RouteBody.Of(WireJson.Default.ServiceChangeDto),
            Errors = [400, 404],
        },
        new("POST /swarmnet/v1/services/{id}/rollback", "rollBackService", "Roll a service back to a stored revision")
        {
            Parameters = [ServiceId, ServiceVersion, new("to", "Number of the revision.", "integer", Required: true)],
            Errors = [400, 404, 409],
        },
        new("POST /swarmnet/v1/services/{id}/promote", "promoteServiceUpdate", "Continue a canary or paused update")
        {
            Parameters = [ServiceId, ServiceVersion], Errors = [400, 404, 409],
        },
        new("POST /swarmnet/v1/services/{id}/abort", "abortServiceUpdate", "Cancel an update in progress and roll it back")
        {
            Parameters = [ServiceId, ServiceVersion], Errors = [400, 404, 409],
        },
        Logs("GET /swarmnet/v1/stacks/{id}/logs", "getStackLogs", "a stack", [new("id", "Name of the stack.")]),
        Logs("GET /swarmnet/v1/logs", "getNamespaceLogs", "the namespace", []),
    ];

    private static RouteRow Logs(string route, string name, string scope, RouteParameter[] path) =>
        new(route, name, $"Stream the logs of all services of {scope}")
        {
            Description = "The response uses the framing of Docker's `GET /services/{id}/logs`. "
                + "At least one of `stdout` and `stderr` must be true.",
            Parameters =
            [
                .. path,
                new("stdout", "Include standard output.", "boolean"),
                new("stderr", "Include standard error.", "boolean"),
                new("follow", "Keep the response open and send new lines.", "boolean"),
                new("timestamps", "Prefix each line with its time.", "boolean"),
                new("details", "Prefix each line with the IDs of its node, service and task.", "boolean"),
                new("since", "Only lines from this Unix time on, in seconds.", "number"),
                new("until", "Only lines up to this Unix time, in seconds.", "number"),
                new("tail", "Number of lines from the end of each task's log, or `all` (default)."),
                new("task", "Only tasks with this slot, ID prefix or node."),
                new("container", "Only this container of each task. Default: the main container."),
                new("all-containers", "All containers of each task.", "boolean"),
                new("grep", "Only lines that contain this text."),
                new("regex", "Only lines that match this regular expression."),
                new("gaps", "Report missing lines in error frames that begin with `incomplete log: `, and continue. "
                    + "Default: as lines on standard error.", "boolean"),
            ],
            Response = new("application/vnd.docker.multiplexed-stream"),
            Errors = [400, 404],
        };

    private static RouteRow[] Placement() =>
    [
        new("GET /swarmnet/v1/explain/services/{id}", "explainService", "Explain the placement of a service's next task")
        {
            Parameters = [ServiceId], Response = RouteBody.Of(WireJson.Default.ServiceExplanationDto), Errors = [404],
        },
        new("GET /swarmnet/v1/failures", "listFailures", "List the tasks that show why services fail")
        {
            Parameters = [new("services", "Comma-separated names or IDs. Unknown services are skipped.")],
            Response = RouteBody.Of(FailureJson.Wire.FailuresDto),
        },
        new("GET /swarmnet/v1/tasks/{id}/last-output", "getLastOutput", "Get the last output of a task's failing container")
        {
            Parameters = [new("id", "ID or ID prefix of the task, or a name such as `web.1`.")],
            Response = RouteBody.Of(FailureJson.Wire.LastOutputDto), Errors = [404],
        },
        new("POST /swarmnet/v1/tasks/{id}/replace", "replaceTask", "Stop a task, which its service then replaces")
        {
            Parameters = [new("id", "ID of the task.")], Errors = [404, 409],
        },
        new("GET /swarmnet/v1/explain/tasks/{id}", "explainTask", "Explain the placement of a task")
        {
            Parameters = [new("id", "ID or ID prefix of the task, or a name such as `web.1`.")],
            Response = RouteBody.Of(WireJson.Default.TaskExplanationDto),
            Errors = [404],
        },
        new("GET /swarmnet/v1/explain/nodes/{id}", "explainNode", "Explain which pending tasks fit on a node")
        {
            Parameters = [new("id", "Host name, ID or ID prefix of the node.")],
            Response = RouteBody.Of(WireJson.Default.NodeExplanationDto),
            Errors = [404],
        },
        new("POST /swarmnet/v1/explain/services", "planService", "Preview the placement of a new service")
        {
            Parameters = [ExtensionRoutes.SkipAdmission],
            Request = RouteBody.Of(WireJson.Default.ServiceSpecDto),
            Response = RouteBody.Of(WireJson.Default.PlacementPlanDto),
            Errors = [400],
        },
        new("POST /swarmnet/v1/rebalance", "rebalance", "Rebalance tasks across the nodes")
        {
            Description = "`MaxMoves` is from 1 to 1000, and 10 by default. With `DryRun`, no task is moved.",
            Request = RouteBody.Of(WireJson.Default.RebalanceRequestDto),
            Response = RouteBody.Of(WireJson.Default.RebalanceDto),
            Errors = [400, 404],
        },
    ];

    private static RouteRow[] Volumes() =>
    [
        new("POST /swarmnet/v1/networks/{id}/share", "shareNetwork", "Share a network with other namespaces")
        {
            Parameters = [new("id", "Name, ID or ID prefix of the network."), new("namespace", "A namespace. May be repeated.")],
            Errors = [400, 404, 409],
        },
        new("POST /swarmnet/v1/networks/{id}/unshare", "unshareNetwork", "Stop sharing a network")
        {
            Parameters = [new("id", "Name, ID or ID prefix of the network."), new("namespace", "A namespace. May be repeated.")],
            Errors = [400, 404, 409],
        },
        new("GET /swarmnet/v1/volumes", "listVolumes", "List the local volumes of all nodes")
        {
            Parameters = [new("node", "Only volumes on the node with this name or ID.")],
            Response = RouteBody.Of(VolumeJson.Wire.IReadOnlyListClusterVolumeDto),
            Errors = [400, 404],
        },
        new("GET /swarmnet/v1/volumes/{name}", "inspectVolume", "Inspect a volume")
        {
            Parameters = [VolumeName], Response = RouteBody.Of(VolumeJson.Wire.ClusterVolumeDto), Errors = [404],
        },
        new("DELETE /swarmnet/v1/volumes/{name}", "removeVolume", "Remove a volume and its data")
        {
            Description = "A copy has the state `removing` until its node has deleted it.",
            Parameters =
            [
                VolumeName, new("node", "Only copies on the node with this name or ID."),
                new("stale", "Only stale copies, without incomplete ones.", "boolean"),
                new("copy", "Only the incomplete copy with this `EngineName`. Requires `node`."),
                new("force", "Also if its services were scaled to 0 by hand. Ignored with `stale` or `copy`.", "boolean"),
            ],
            Successes = [204],
            Errors = [400, 404, 409],
        },
        new("POST /swarmnet/v1/volumes/{name}/reset", "resetVolume", "Switch a volume to an empty or an existing copy")
        {
            Description = "No data is deleted. Without `node`, the next task starts on a new, empty copy.",
            Parameters =
            [
                VolumeName, new("node", "Use the existing copy on the node with this name or ID."),
                new("copy", "`EngineName` of the copy to use. Requires `node`."),
            ],
            Successes = [204],
            Errors = [400, 404, 409],
        },
    ];

    private static RouteRow[] Versions(string kind, string title)
    {
        RouteParameter id = new("id", $"Name, ID or ID prefix of the {kind}.");
        const string statuses = "The status is 201 for a new version, and 200 if the content is unchanged.";
        return
        [
            new($"GET /{kind}s/{{id}}/versions", $"list{title}Versions", $"List the stored versions of a {kind}")
            {
                Parameters = [id], Response = RouteBody.Of(WireJson.Default.IReadOnlyListFileVersionDto), Errors = [404],
            },
            new($"POST /{kind}s/{{id}}/versions", $"rotate{title}", $"Rotate a {kind}")
            {
                Description = statuses,
                Parameters = [id, new("deferred", "Comma-separated names of services that keep their version until the caller updates them.")],
                Request = RouteBody.Of(WireJson.Default.TaskFileSpecDto),
                Response = RouteBody.Of(WireJson.Default.TaskFileCreateResponseDto),
                Successes = [200, 201],
                Errors = [400, 404],
            },
            new($"POST /{kind}s/{{id}}/rollback", $"rollBack{title}", $"Roll a {kind} back to the data of an earlier version")
            {
                Description = statuses,
                Parameters = [id, new("to", "Number of the version. Default: the previous version.", "integer")],
                Response = RouteBody.Of(WireJson.Default.TaskFileCreateResponseDto),
                Successes = [200, 201],
                Errors = [400, 404],
            },
        ];
    }

    private static RouteRow[] Webhooks() =>
    [
        new("GET /hooks", "listEventWebhooks", "List event webhooks")
        {
            Response = RouteBody.Of(WireJson.Default.IReadOnlyListHookDto),
        },
        new("POST /hooks/create", "createEventWebhook", "Create an event webhook")
        {
            Description = "If the request has no `Secret`, the response contains a generated one. It is not shown again.",
            Request = RouteBody.Of(WireJson.Default.HookSpecDto),
            Response = RouteBody.Of(WireJson.Default.HookCreateResponseDto),
            Successes = [201],
            Errors = [400, 409],
        },
        new("GET /hooks/{id}", "inspectEventWebhook", "Inspect an event webhook")
        {
            Parameters = [WebhookId], Response = RouteBody.Of(WireJson.Default.HookDto), Errors = [404],
        },
        new("DELETE /hooks/{id}", "removeEventWebhook", "Remove an event webhook")
        {
            Parameters = [WebhookId], Successes = [204], Errors = [404],
        },
        new("GET /hooks/{id}/deliveries", "listEventWebhookDeliveries", "List the pending and recent deliveries of an event webhook")
        {
            Parameters = [WebhookId], Response = RouteBody.Of(WireJson.Default.IReadOnlyListHookDeliveryDto), Errors = [404],
        },
        new("POST /hooks/{id}/test", "testEventWebhook", "Send a test message to an event webhook")
        {
            Parameters = [WebhookId], Response = RouteBody.Of(WireJson.Default.HookTestDto), Errors = [404],
        },
        new("POST /hooks/{id}/redeliver", "redeliverEvents", "Send events to an event webhook again")
        {
            Description = "Exactly one of `place` and `from` is required.",
            Parameters =
            [
                WebhookId, new("place", "Cursor of a single event, such as `41-0`."),
                new("from", "Cursor of the first event. All later events are sent too."),
            ],
            Errors = [400, 404],
        },
        new("GET /service-hooks", "listDeployWebhooks", "List deploy webhooks")
        {
            Parameters = [new("service", "Only webhooks of the service with this name, ID or ID prefix.")],
            Response = RouteBody.Of(WireJson.Default.IReadOnlyListServiceHookDto),
            Errors = [404],
        },
        new("POST /service-hooks/create", "createDeployWebhook", "Create a deploy webhook")
        {
            Description = "`Path` in the response contains the webhook's secret. It is not shown again.",
            Parameters = [ServiceId with { Name = "service", Required = true }],
            Response = RouteBody.Of(WireJson.Default.ServiceHookDto),
            Successes = [201],
            Errors = [404, 409],
        },
        new("DELETE /service-hooks/{id}", "removeDeployWebhook", "Remove a deploy webhook")
        {
            Parameters = [new("id", "ID or ID prefix of the deploy webhook.")], Successes = [204], Errors = [404],
        },
    ];

    private static RouteRow[] Tokens() =>
    [
        new("GET /swarmnet/v1/page/tokens", "listWebUiTokens", "List the web UI tokens that have not expired")
        {
            Response = RouteBody.Of(WireJson.Default.IReadOnlyListPageTokenDto),
        },
        new("POST /swarmnet/v1/page/tokens", "createWebUiToken", "Create a web UI token")
        {
            Description = "`Seconds` is the lifetime: 12 hours by default, and at most 365 days. `LooksOnly` makes the "
                + "token read-only. `Address` in the response contains the token. It is not shown again.",
            Request = RouteBody.Of(WireJson.Default.PageTokenRequestDto),
            Response = RouteBody.Of(WireJson.Default.PageTokenDto),
            Successes = [201],
            Errors = [400, 409],
        },
        new("DELETE /swarmnet/v1/page/tokens/{id}", "revokeWebUiToken", "Revoke a web UI token")
        {
            Parameters = [new("id", "ID of the token.")], Successes = [204], Errors = [404],
        },
    ];

    private static RouteRow[] Monitoring() =>
    [
        new("GET /metrics", "getMetrics", "Get this node's metrics in the Prometheus text format")
        {
            Response = new(MetricText.ContentType),
        },
        new("GET /swarmnet/v1/doctor", "diagnose", "Check this node and the cluster for problems")
        {
            Description = "`Severity` is `ok`, `warn` or `error`.",
            Response = RouteBody.Of(WireJson.Default.IReadOnlyListFindingDto),
        },
        new("GET /swarmnet/v1/problems", "listProblems", "List the open problems of the cluster")
        {
            Description = "`Severity` is `critical` or `warning`. `OpenedAt` is set once the problem was announced. "
                + "Without a quorum, the list comes from this manager's state, and has a problem of the kind `quorum`.",
            Response = RouteBody.Of(WireJson.Default.IReadOnlyListProblemDto),
        },
        new("GET /swarmnet/v1/features", "getFeatures", "Get the daemon's features and the cluster's log format")
        {
            Response = RouteBody.Of(FeatureJson.Wire.FeaturesDto),
        },
        new("GET /swarmnet/v1/log-level", "getLogLevel", "Get this daemon's log level")
        {
            Response = RouteBody.Of(WireJson.Default.LogLevelDto),
        },
        new("POST /swarmnet/v1/log-level", "setLogLevel", "Set this daemon's log level until it restarts")
        {
            Description = "`Level` is a default level, levels for areas, or both: `warning,agents=debug`.",
            Request = RouteBody.Of(WireJson.Default.LogLevelDto),
            Response = RouteBody.Of(WireJson.Default.LogLevelDto),
            Errors = [400],
        },
        new("GET /swarmnet/v1/usage", "getUsage", "Get the resource usage of all running tasks")
        {
            Response = RouteBody.Of(WireJson.Default.UsageDto),
        },
        new("GET /swarmnet/v1/watch", "watch", "Stream the state of the cluster and its changes")
        {
            Description = "The data of each server-sent event is a `Watch` object. The first event has `Whole` set and "
                + "contains the full state. Later events contain the changed objects, and list removed ones in `Gone`.",
            Response = new("text/event-stream", WireJson.Default.WatchDto),
        },
    ];

    private static RouteRow[] Recovery() =>
    [
        new("POST /swarmnet/v1/backup", "createBackup", "Download an encrypted backup of the cluster state")
        {
            Request = RouteBody.Of(WireJson.Default.BackupRequestDto), Response = new(Binary), Errors = [400],
        },
        new("POST /swarmnet/v1/restore", "restoreBackup", "Restore a cluster from a backup on a host that is in no cluster")
        {
            Description = "The body has three parts: the length of the JSON in 4 bytes (big-endian), a `RestoreRequest` "
                + "as JSON, and the backup file.",
            Request = new(Binary, WireJson.Default.RestoreRequestDto),
            Response = RouteBody.Of(WireJson.Default.RestoreResponseDto),
            Errors = [400],
        },
        new("POST /swarmnet/v1/rotate-key", "rotateKey", "Rotate the key that encrypts this manager's Raft log"),
        new("POST /swarmnet/v1/transfer-leadership", "transferLeadership", "Hand the leadership over, if this manager is the leader")
        {
            Errors = [409],
        },
    ];
}
