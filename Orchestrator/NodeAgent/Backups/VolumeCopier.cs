using Orchestrator.Core.Primitives.Linux;
using Orchestrator.NodeAgent.Backups.Restic;

namespace Orchestrator.NodeAgent.Backups;

/// <summary>Copies a volume that has no writers, preserving owners, attributes, links and sparse files.</summary>
internal static class VolumeCopier
{
    private static readonly TimeSpan DiskInterval = TimeSpan.FromMilliseconds(200);

    /// <param name="target">if this directory is not empty, an earlier attempt has completed the copy</param>
    /// <exception cref="ResticException">the copy failed, and the target is unchanged</exception>
    public static async Task CopyAsync(string source, string target, TimeProvider time, CancellationToken ct)
    {
        if (Directory.EnumerateFileSystemEntries(target).Any())
            return;
        var staging = $"{target}.restoring";
        try
        {
            DurableFile.DeleteDirectory(staging);
            await RunAsync(["/bin/cp", "-a", "--reflink=auto", "-T", "--", source, staging], target, time, ct);
            await Task.Run(() => VolumeFiles.Publish(staging, target), ct);
        }
        finally
        {
            DurableFile.DeleteDirectory(staging);
        }
    }

    private static async Task RunAsync(string[] command, string target, TimeProvider time, CancellationToken ct)
    {
        using var process = HostProgram.Start(
            HostProgram.StartInfo(command), reason => new ResticException($"cannot start cp: {reason}"));
        var errors = process.Errors.ReadToEndAsync(CancellationToken.None);
        var exited = process.WaitForExitAsync(CancellationToken.None);
        try
        {
            while (await Task.WhenAny(exited, Task.Delay(DiskInterval, time, CancellationToken.None)) != exited)
            {
                ct.ThrowIfCancellationRequested();
                if (ResticProcess.IsAlmostFull(target))
                    throw new ResticException("the disk has no room for a second copy of the volume, which keeps the "
                        + "present data during the restore: free some space, or move the volume");
            }
        }
        finally
        {
            process.Kill();
            await Task.WhenAll(exited, errors);
        }
        if (process.ExitCode != 0)
            throw new ResticException($"cannot copy the volume: {(await errors).Split('\n')[0]}");
    }
}
