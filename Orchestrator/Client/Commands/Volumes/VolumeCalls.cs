using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Volumes;

/// <summary>Queries and warnings about the nodes' copies of a volume. A missing volume is not an error.</summary>
internal static class VolumeCalls
{
    public static async Task<IReadOnlyList<VolumeCopyDto>> CopiesAsync(
        ApiClient api, string name, CancellationToken ct) => (await FindAsync(api, name, ct))?.Copies ?? [];

    public static Task<ClusterVolumeDto?> FindAsync(ApiClient api, string name, CancellationToken ct) =>
        OptionalCall.TryAsync(() => api.GetVolumeAsync(name, ct), e => e.ExitCode == ExitCode.NotFound);

    /// <summary>Warns of outdated nodes, which may not keep <c>docker run</c> from mounting these copies.</summary>
    /// <param name="copies">copies that have been replaced, or are about to be</param>
    public static string OutdatedNodeWarnings(IEnumerable<VolumeCopyDto> copies) => string.Concat(
        copies.Select(copy => copy.OlderNodeWarning).OfType<string>().Distinct().Select(text => $"Warning: {text}.\n"));
}
