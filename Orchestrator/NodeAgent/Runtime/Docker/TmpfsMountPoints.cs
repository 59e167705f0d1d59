using System.Collections.Concurrent;
using System.Formats.Tar;
using System.Net;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Names;
using Orchestrator.NodeAgent.Runtime.Processes;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Keeps a tmpfs writable when its container starts again. runc gives a tmpfs the mode of an existing mount
/// point, and the first start has created a missing one with the mode 755.</summary>
/// <remarks>A default mode at creation would override the mode of an image's directory, and runc 1.1.5 ignores it at
/// the second start.</remarks>
internal sealed partial class TmpfsMountPoints(EngineClient client, TimeProvider time, ILogger log)
{
    private const int DefaultMode = 0b1_111_111_111; // 1777

    /// <summary>By container ID: whether the mount points have their modes.</summary>
    private readonly ConcurrentDictionary<string, bool> _isDone = new(StringComparer.Ordinal);

    public static bool AreNeededBy(Engine.ContainerInspectResponse container) =>
        StatedModesOf(container.HostConfig).Any();

    /// <summary>Only the start of a tracked container costs further calls of the engine.</summary>
    public void Track(string containerId) => _isDone.TryAdd(containerId, false);

    public void Forget(string containerId) => _isDone.TryRemove(containerId, out _);

    /// <summary>Creates the missing mount points in volumes and bind mounts. Afterwards, one that runc has created
    /// could not be told from a user's directory.</summary>
    public async Task BeforeStartAsync(string containerId, CancellationToken ct)
    {
        if (await FindPendingAsync(containerId, ct) is not { } container)
            return;
        var tmpfs = ModesOf(container.HostConfig).ToList();
        foreach (var (target, mode) in tmpfs.OrderBy(mount => mount.Target.Length))
        {
            var parent = (container.Mounts ?? []).Where(mount => IsBelow(target, mount.Destination))
                .MaxBy(mount => mount.Destination.Length);
            if (parent is { Type: "volume" or "bind", RW: true }
                && !tmpfs.Exists(other => IsBelow(target, other.Target) && IsBelow(other.Target, parent.Destination)))
                await CreateIfMissingAsync(container, parent.Destination, target, mode, ct);
        }
    }

    /// <summary>The layers of a running container can be found with every image store.</summary>
    public async Task AfterStartAsync(string containerId, CancellationToken ct)
    {
        if (await FindPendingAsync(containerId, ct) is { } container && MountedLayersOf(container) is { } layers)
            SetModes(container, layers);
    }

    /// <summary>For a container that exited right after its start, or that an earlier daemon has started.</summary>
    public async Task BeforeRestartAsync(Engine.ContainerInspectResponse container, CancellationToken ct)
    {
        if (container.State is not { Status: "exited" } || !AreNeededBy(container)
            || _isDone.GetValueOrDefault(container.ID))
            return;
        if ((MountedLayersOf(container) ?? await MountLayersAsync(container, ct)) is { } layers)
            SetModes(container, layers);
        else
            LogFailed(container.Name, "its writable layer was not found");
    }

    private async Task<Engine.ContainerInspectResponse?> FindPendingAsync(string containerId, CancellationToken ct) =>
        _isDone.TryGetValue(containerId, out var isDone) && !isDone
            ? await client.FindContainerAsync(containerId, ct)
            : null;

    private static bool IsBelow(string path, string directory) =>
        MountSources.Normalize(directory) is var parent && path != parent && MountSources.IsWithin(path, parent);

    /// <summary>Uses the engine, which mounts a volume of any driver, and follows no link out of it.</summary>
    private async Task CreateIfMissingAsync(
        Engine.ContainerInspectResponse container, string parent, string target, UnixFileMode mode,
        CancellationToken ct)
    {
        var route = $"containers/{container.ID}/archive?path=";
        using (var stat = await EngineExchange.SendAsync(
            client, HttpMethod.Head, route + Uri.EscapeDataString(target), [], "", ct))
            if (await stat.ReadStatusInTimeAsync(time, ct) != HttpStatusCode.NotFound)
                return;
        using var archive = new MemoryStream();
        await using (var writer = new TarWriter(archive, leaveOpen: true))
            await writer.WriteEntryAsync(
                new PaxTarEntry(TarEntryType.Directory, Path.GetRelativePath(parent, target)) { Mode = mode }, ct);
        using var upload = await EngineExchange.SendAsync(
            client, HttpMethod.Put, $"{route}{Uri.EscapeDataString(parent)}&noOverwriteDirNonDir=true",
            ["Content-Type: application/x-tar", $"Content-Length: {archive.Length}"], "", ct);
        try
        {
            await upload.Stream.WriteAsync(archive.ToArray(), ct);
        }
        catch (IOException e)
        {
            throw client.ConnectionLost(e);
        }
        if (await upload.ReadStatusInTimeAsync(time, ct) is var status && status != HttpStatusCode.OK)
            LogFailed(container.Name, (await upload.ReadErrorResponseAsync(status, ct)).Message);
    }

    /// <summary>Sets the mode of the mount points in the container's own layer. Those of the image keep theirs, as at
    /// the first start.</summary>
    private void SetModes(Engine.ContainerInspectResponse container, ContainerLayers layers)
    {
        try
        {
            foreach (var (target, mode) in ModesOf(container.HostConfig))
                layers.SetModeIfAdded(target, mode);
            _isDone[container.ID] = true;
        }
        catch (IOException e)
        {
            LogFailed(container.Name, e.Message);
        }
    }

    private static IEnumerable<(string Target, UnixFileMode Mode)> ModesOf(Engine.HostConfig? host) =>
        from mount in StatedModesOf(host)
        let mode = mount.Mode == 0 ? DefaultMode : mount.Mode & DefaultMode
        select (MountSources.Normalize(mount.Target), (UnixFileMode)mode);

    /// <returns>the mode is 0 if the mount states none</returns>
    private static IEnumerable<(string Target, int Mode)> StatedModesOf(Engine.HostConfig? host)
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

    /// <summary>The containerd image store reports no directory, so its layers are known only while mounted.</summary>
    private static ContainerLayers? MountedLayersOf(Engine.ContainerInspectResponse container) =>
        container.GraphDriver?.Data is { } storage && storage.TryGetValue("UpperDir", out var upper)
            ? new(upper, storage.TryGetValue("LowerDir", out var lower) ? lower : "")
            : LayersIn(ProcFiles.TryRead("/proc/self/mountinfo"), container.ID);

    /// <summary>The engine mounts the container's root for a download, and keeps it mounted while the response is
    /// unread, unless the files fit into its buffers. An upload would fail on a read-only root.</summary>
    private async Task<ContainerLayers?> MountLayersAsync(
        Engine.ContainerInspectResponse container, CancellationToken ct)
    {
        try
        {
            await using var download = await client.OpenAsync($"containers/{container.ID}/archive?path=/", ct);
            return MountedLayersOf(container);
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
        "The tmpfs mounts of container {Name} may be writable only for root after a restart: {Reason}")]
    private partial void LogFailed(string name, string reason);
}
