namespace Orchestrator.Contracts;

/// <summary>
/// The values of <see cref="ErrorDto.Code"/>, described in docs/reference/api.md. A released code is never renamed.
/// Codes are strings so that a client can read those of a newer server.
/// </summary>
public static class ErrorCodes
{
    public const string InvalidRequest = "invalid_request";
    public const string Unauthenticated = "unauthenticated";
    public const string Forbidden = "forbidden";
    public const string NotFound = "not_found";
    public const string Conflict = "conflict";
    public const string TooLarge = "too_large";
    public const string RateLimited = "rate_limited";
    public const string Failed = "failed";
    public const string NotImplemented = "not_implemented";
    public const string UpstreamFailed = "upstream_failed";
    public const string Unavailable = "unavailable";

    public const string InUse = "in_use";
    public const string DependencyCycle = "dependency_cycle";
    public const string ImmutableField = "immutable_field";
    public const string IngressUnavailable = "ingress_unavailable";
    public const string PredefinedNetwork = "predefined_network";
    public const string VersionConflict = "version_conflict";
    public const string NoLeader = "no_leader";
    public const string NotInCluster = "not_in_cluster";
    public const string NotManager = "not_manager";
    public const string Locked = "locked";
    public const string AlreadyInCluster = "already_in_cluster";
    public const string ManagerCannotLeave = "manager_cannot_leave";
    public const string LastManagerCannotLeave = "last_manager_cannot_leave";
    public const string UpgradeRequired = "upgrade_required";
    public const string EngineUnreachable = "engine_unreachable";
    public const string NoSuitableNode = "no_suitable_node";
    public const string QuotaExceeded = "quota_exceeded";
    public const string AdmissionRefused = "admission_refused";
    public const string AdmissionUnavailable = "admission_unavailable";
    public const string DeploymentOutdated = "deployment_outdated";
    public const string BuildRequired = "build_required";
    public const string OneShotRunning = "one_shot_running";

    /// <summary>The code of an error that has no more specific one.</summary>
    public static string OfStatus(int status) => status switch
    {
        401 => Unauthenticated,
        403 => Forbidden,
        404 => NotFound,
        409 => Conflict,
        413 => TooLarge,
        429 => RateLimited,
        501 => NotImplemented,
        502 => UpstreamFailed,
        503 => Unavailable,
        < 500 => InvalidRequest,
        _ => Failed,
    };
}
