using Orchestrator.Client.Transport;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Legacy;

/// <summary>
/// Interprets the messages of servers that send no error code or field. Nothing else in the CLI matches on their text.
/// The phrases are those of released versions: new messages need no entry.
/// </summary>
internal static class LegacyErrors
{
    /// <summary>Version 0.2 and earlier send no <see cref="ErrorDto.Code"/>.</summary>
    public static string CodeOf(int status, string message)
    {
        return status switch
        {
            403 when Has("pre-defined network") => ErrorCodes.PredefinedNetwork,
            401 or 403 or 404 => ErrorCodes.OfStatus(status),
            503 when Has("already part of a swarm") => ErrorCodes.AlreadyInCluster,
            503 when Has("attempting to leave the swarm") =>
                Has("last manager") ? ErrorCodes.LastManagerCannotLeave : ErrorCodes.ManagerCannotLeave,
            _ when Has("out of sequence") => ErrorCodes.VersionConflict,
            _ when Has("does not have a leader") => ErrorCodes.NoLeader,
            503 when Has("worker") => ErrorCodes.NotManager,
            503 when Has("not a swarm manager") => ErrorCodes.NotInCluster,
            400 when Has("depends on it itself") => ErrorCodes.DependencyCycle,
            not 503 when Has("in use by") || Has("depends on it") => ErrorCodes.InUse,
            _ when Has("ingress mode") || Has("mode=ingress") => ErrorCodes.IngressUnavailable,
            _ when Has("only updates to Labels") => ErrorCodes.ImmutableField,
            _ => ErrorCodes.OfStatus(status),
        };

        bool Has(string phrase) => message.Contains(phrase, StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>An unknown route has the same code as a missing object.</summary>
    public static bool IsUnknownRoute(CliException error) => error is { Status: 404, Message: "page not found" };

    /// <summary>Within a namespace, the client has replaced the error.</summary>
    public static bool IsUnknownRoute(CliException error, ApiAddress address) =>
        IsUnknownRoute(error) || error.Message == ApiErrors.NoNamespaces(address).Message;

    /// <summary>Version 0.4 and earlier send no <see cref="UpdateStatusDto.Code"/>.</summary>
    public static string? UpdateCodeOf(string message)
    {
        if (Starts("update waits for "))
            return UpdateStatusDto.Held;
        if (Starts("update completed, but was not verified"))
            return UpdateStatusDto.Unverified;
        if (Starts("canary promoted: ") || Starts("update completed: canary "))
            return UpdateStatusDto.CanaryPromoted;
        return Starts("canary analysis: ") ? UpdateStatusDto.CanaryAnalysis : null;

        bool Starts(string start) => message.StartsWith(start, StringComparison.Ordinal);
    }

    /// <summary>Version 0.4 and earlier send no <see cref="TaskStatusDto.Restarting"/>.</summary>
    public static bool IsRestarting(TaskStatusDto status) =>
        status.Err?.StartsWith("restarting: ", StringComparison.Ordinal) == true;

    /// <summary>Version 0.4 and earlier send no <see cref="TaskStatusDto.UploadsNotApplied"/>.</summary>
    public static bool HasUnappliedUploads(TaskStatusDto status) =>
        status.Notice?.StartsWith(UploadNames.NotApplied, StringComparison.Ordinal) == true;

    /// <summary>Needed for all versions: the error frame of Docker's log stream has only a text.</summary>
    public static bool IsIncompleteLog(ReadOnlySpan<byte> error) => error.StartsWith("incomplete log: "u8);

    /// <summary>Any word of the message may be the name of a conflicting service.</summary>
    public static string[] PossibleNames(string message) => message.Split(' ', '\'', ',', ':');
}
