using System.Net;
using System.Text.Json;

namespace Orchestrator.Client.Transport;

internal static class ApiErrors
{
    private const string ForceLeave = "To leave anyway: swarmnet leave --force";

    /// <param name="target">null unless the request went over TLS</param>
    public static CliException From(
        HttpStatusCode status, ReadOnlySpan<byte> body, string where, TlsTarget? target = null) =>
        From(status, Parse(body), where, target);

    public static CliException From(HttpStatusCode status, ErrorDto? error, string where, TlsTarget? target)
    {
        var message = error?.Message?.Trim() is { Length: > 0 } text
            ? text
            : $"the daemon returned status {(int)status} without an error message";
        var code = error?.Code ?? DockerMessages.CodeOf((int)status, message);
        // The TLS listener of a manager that is starting also responds with NotManager.
        var hasLeft = code == ErrorCodes.NotInCluster || (code == ErrorCodes.NotManager && target is null);
        return new CliException(ExitCodeOf(status, code), message, where, RemoteHintOf(code, target) ?? HintOf(code))
        {
            Status = (int)status,
            Code = code,
            IsTransient = !hasLeft && (int)status is 429 or (>= 500 and not 501),
            Causes = error?.Causes,
        };
    }

    private static ErrorDto? Parse(ReadOnlySpan<byte> body)
    {
        try
        {
            return JsonSerializer.Deserialize(body, WireJson.Default.ErrorDto);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static int ExitCodeOf(HttpStatusCode status, string code) => code switch
    {
        ErrorCodes.InUse or ErrorCodes.DependencyCycle or ErrorCodes.VersionConflict or ErrorCodes.AlreadyInCluster
            or ErrorCodes.ManagerCannotLeave or ErrorCodes.LastManagerCannotLeave
            or ErrorCodes.QuotaExceeded => ExitCode.Conflict,
        ErrorCodes.PredefinedNetwork or ErrorCodes.AdmissionRefused => ExitCode.Failed,
        ErrorCodes.BuildRequired => ExitCode.Usage,
        ErrorCodes.NoLeader => ExitCode.Unreachable,
        _ => status switch
        {
            HttpStatusCode.NotFound => ExitCode.NotFound,
            HttpStatusCode.Conflict or HttpStatusCode.PreconditionFailed => ExitCode.Conflict,
            HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden or HttpStatusCode.ServiceUnavailable =>
                ExitCode.Unreachable,
            HttpStatusCode.GatewayTimeout or HttpStatusCode.RequestTimeout => ExitCode.NotConverged,
            _ => ExitCode.Failed,
        },
    };

    private static string? RemoteHintOf(string code, TlsTarget? target) => target?.CredentialHint is null ? null
        : code switch
        {
            ErrorCodes.Unauthenticated or ErrorCodes.RateLimited => target.CredentialHint,
            ErrorCodes.Forbidden => "See your roles: swarmnet whoami",
            ErrorCodes.NotManager or ErrorCodes.NotInCluster => "Connect to a manager.",
            ErrorCodes.NoLeader => "A change may still be applied: check the state before you run the command again.",
            _ => null,
        };

    private static string? HintOf(string code) => code switch
    {
        ErrorCodes.AlreadyInCluster => "To leave the current cluster: swarmnet leave",
        ErrorCodes.LastManagerCannotLeave => ForceLeave,
        ErrorCodes.ManagerCannotLeave => $"Demote this node first: swarmnet node demote self\n{ForceLeave}",
        ErrorCodes.VersionConflict => "The object was modified concurrently: run the command again.",
        ErrorCodes.NoLeader => "Restore quorum (a majority of the managers), then run the command again.",
        ErrorCodes.AdmissionUnavailable =>
            "Try again. An administrator can see the plugin's state with: swarmnet plugin ls",
        ErrorCodes.Locked => "Unlock this manager: swarmnet unlock",
        ErrorCodes.NotManager => "Run the command on a manager.",
        ErrorCodes.NotInCluster => "Start a cluster with \"swarmnet init\",\n"
            + "or join one with \"swarmnet join --token TOKEN HOST:PORT\".",
        _ => null,
    };
}
