using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Volumes;

/// <summary>Volume queries that tolerate a missing volume. A copy is a volume's data on one node.</summary>
internal static class VolumeCalls
{
    /// <returns>none if the volume does not exist</returns>
    public static async Task<IReadOnlyList<VolumeCopyDto>> CopiesAsync(
        ApiClient api, string name, CancellationToken ct) => (await FindAsync(api, name, ct))?.Copies ?? [];

    public static Task<ClusterVolumeDto?> FindAsync(ApiClient api, string name, CancellationToken ct) =>
        OptionalCall.TryAsync(() => api.GetVolumeAsync(name, ct), e => e.ExitCode == ExitCode.NotFound);

    /// <param name="copies">copies that have been replaced, or are about to be</param>
    public static string OlderNodeWarnings(IEnumerable<VolumeCopyDto> copies) => string.Concat(
        copies.Select(copy => copy.OlderNodeWarning).OfType<string>().Distinct().Select(text => $"Warning: {text}.\n"));
}
