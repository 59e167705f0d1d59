using Microsoft.Extensions.Logging;
using Orchestrator.NodeAgent.Runtime.Processes;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Keeps a tmpfs writable when its container starts again. runc gives a tmpfs the mode of an existing mount
/// point, and the first start has created a missing one with the mode 755.</summary>
/// <remarks>A default mode at creation would override the mode of an image's directory, and runc 1.1.5 ignores it at
/// the second start.</remarks>
internal sealed partial class TmpfsMountPoints(EngineClient client, ILogger log)
{
    private const int DefaultMode = 0b1_111_111_111; // 1777

    /// <summary>Sets the mode of the mount points in the container's own layer. Those of the image keep theirs, as at
    /// the first start. The container must be stopped, so that it cannot replace a directory with a link.</summary>
    public async Task RepairAsync(Engine.ContainerInspectResponse container, CancellationToken ct)
    {
        var mounts = ModesOf(container.HostConfig).ToList();
        if (container.State is not { Status: "exited" } || mounts.Count == 0)
            return;
        if (await FindLayersAsync(container, ct) is not { } layers)
        {
            LogLayerNotFound(container.Name);
            return;
        }
        foreach (var (target, mode) in mounts)
            if (layers.FindAddedDirectory(target) is { } path)
                File.SetUnixFileMode(path, (UnixFileMode)(mode == 0 ? DefaultMode : mode & DefaultMode));
    }

    /// <returns>the mode is 0 if the mount states none</returns>
    private static IEnumerable<(string Target, int Mode)> ModesOf(Engine.HostConfig? host)
    {
        const string Prefix = "mode=";
        foreach (var mount in (host?.Mounts ?? []).Where(mount => mount.Type == "tmpfs"))
            yield return (mount.Target!, (int)(mount.TmpfsOptions?.Mode ?? 0));
        foreach (var (target, options) in host?.Tmpfs ?? ImmutableDictionary<string, string>.Empty)
        {
            var mode = Array.Find(options.Split(','), option => option.StartsWith(Prefix, StringComparison.Ordinal));
            yield return (target, mode is null ? 0 : Convert.ToInt32(mode[Prefix.Length..], 8));
        }
    }

    private async Task<ContainerLayers?> FindLayersAsync(
        Engine.ContainerInspectResponse container, CancellationToken ct)
    {
        if (container.GraphDriver?.Data is { } storage && storage.TryGetValue("UpperDir", out var upper))
            return new(upper, storage.TryGetValue("LowerDir", out var lower) ? lower : "");
        try
        {
            // The containerd image store reports no directory. The engine mounts the container's root for a download,
            // and keeps it mounted while the response is unread. An upload would fail on a read-only root.
            await using var download = await client.OpenAsync($"containers/{container.ID}/archive?path=/", ct);
            return LayersIn(ProcFiles.TryRead("/proc/self/mountinfo"), container.ID);
        }
        catch (RuntimeException e) when (e.Failure != RuntimeFailure.Unavailable)
        {
            return null;
        }
    }

    private static ContainerLayers? LayersIn(string mountInfo, string containerId)
    {
        var options = MountInfo.Parse(mountInfo)
            .Where(fields => fields is [_, _, _, _, var target, .., "-", "overlay", _, _]
                && Path.GetFileName(target) == containerId)
            .SelectMany(fields => fields[^1].Split(','))
            .ToList();
        return Option("upperdir=") is { } upper ? new(upper, Option("lowerdir=") ?? "") : null;

        string? Option(string prefix) =>
            options.Find(option => option.StartsWith(prefix, StringComparison.Ordinal))?[prefix.Length..];
    }

    [LoggerMessage(LogLevel.Warning,
        "Cannot find the writable layer of container {Name}: its tmpfs mounts may be writable only for root")]
    private partial void LogLayerNotFound(string name);
}
