using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.StoredData;

/// <summary>A stack that was deployed without a path table kept a mount's volume if the new path ended with the old
/// one, or the reverse, and nothing recorded that. Such a path may have had the volume for a long time. Pure.</summary>
internal static class UnrecordedPathVolumes
{
    /// <summary>The path keeps the volume that its mount has, and the deployment records it.</summary>
    /// <param name="volumePath">the path after which that volume is named</param>
    public static (RecordedPathDto Entry, string Note) Adopt(string path, string source, string volumePath) => (
        new() { Path = path, Source = source, VolumePath = volumePath },
        $"{path} was {volumePath}, and keeps the data of that path. To choose another volume, set "
        + $"{PlannedPathVolume.Key} on the mount.");
}
