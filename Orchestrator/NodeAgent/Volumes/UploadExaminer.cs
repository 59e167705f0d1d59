using Orchestrator.Core.Primitives.Archives;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Volumes;

/// <summary>Responds to an <see cref="UploadStreamRequest"/>.</summary>
internal static class UploadExaminer
{
    /// <returns>null if the volume cannot be read</returns>
    public static async Task<UploadReport?> ExamineAsync(
        IVolumeRuntime runtime, UploadStreamRequest request, CancellationToken ct)
    {
        try
        {
            return await runtime.LocateVolumeAsync(request.Volume, ct) is { } path ? Examine(path, request) : new();
        }
        catch (Exception e) when (e is RuntimeException or IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    public static UploadReport Examine(string directory, UploadStreamRequest request)
    {
        BundleEntry[] entries =
        [
            .. request.Folders.Select(name => new BundleEntry(name, BundleKind.Folder, UnixFileMode.None, [])),
            .. request.Files.Select(name => new BundleEntry(name, BundleKind.Regular, UnixFileMode.None, [])),
        ];
        return new() { HasOnlyData = new VolumePopulator(directory, entries).HasOnlyData() };
    }
}
