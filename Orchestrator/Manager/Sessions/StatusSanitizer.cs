namespace Orchestrator.Manager.Sessions;

internal static class StatusSanitizer
{
    private const int MaxTextLength = 2048;
    private const int MaxPorts = 256;

    /// <summary>Truncates long texts and lists, and drops unknown enum values and invalid ports.</summary>
    public static TaskStatus Sanitize(TaskStatus status) => status with
    {
        Notice = Truncate(status.Notice),
        Message = Truncate(status.Message),
        Error = Truncate(status.Error),
        RefusedRequest = Truncate(status.RefusedRequest),
        StoredDetails = status.StoredDetails is not { } details ? null : details with
        {
            Kind = Enum.IsDefined(details.Kind) ? details.Kind : TaskErrorKind.Other,
            Container = Truncate(details.Container),
            HostPath = Truncate(details.HostPath),
            DeletedVolume = Truncate(details.DeletedVolume),
        },
        StoredMinReady = Enum.IsDefined(status.StoredMinReady) ? status.StoredMinReady : MinReadyKind.None,
        Volumes = status.Volumes.IsEmpty
            ? []
            : [.. status.Volumes.Where(ImageVolumes.IsValid).Take(ImageVolumes.MaxCount)],
        Claim = status.Claim is { } claim && Enum.IsDefined(claim.Scope) && Enum.IsDefined(claim.Server)
            ? new()
            {
                Target = Truncate(claim.Target), Path = Truncate(claim.Path), IsPathAssumed = claim.IsPathAssumed,
                Scope = claim.Scope, Server = claim.Server, IsOnSharedFileSystem = claim.IsOnSharedFileSystem,
            }
            : null,
        Ports = status.Ports.Length <= MaxPorts ? status.Ports : status.Ports[..MaxPorts],
        Containers = status.Containers.IsEmpty ? [] :
        [
            .. status.Containers.Where(entry => Enum.IsDefined(entry.State)).Take(TaskContainers.MaxPodContainers)
                .Select(entry => entry with { Name = Truncate(entry.Name), ContainerId = Truncate(entry.ContainerId) }),
        ],
        Detected = status.Detected is not { } detected ? null : new DetectedPorts
        {
            Exposed = IsPort(detected.Exposed) ? detected.Exposed : 0,
            Listening = [.. detected.Listening.Where(IsPort).Take(DetectedPorts.MaxListening)],
        },
    };

    private static bool IsPort(int number) => number is > 0 and <= ushort.MaxValue;

    private static string Truncate(string text)
    {
        if (text.Length <= MaxTextLength)
            return text;
        return text[..(char.IsHighSurrogate(text[MaxTextLength - 1]) ? MaxTextLength - 1 : MaxTextLength)];
    }
}
