using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Builds the node's description from the Docker engine. A slow part keeps its previous value.</summary>
internal sealed class EngineDescriber(EngineClient client, ClusterId cluster, TimeProvider time, ImageStore? images)
{
    /// <summary>Shorter than the timeout of <see cref="DescribeAsync"/>'s callers, to leave time for a ping.</summary>
    private static readonly TimeSpan DescribeTimeout = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan ImagesTimeout = TimeSpan.FromSeconds(1);

    /// <summary>The engine waits 15 s for an unreachable volume plugin, which must not delay the description.</summary>
    private static readonly TimeSpan VolumesTimeout = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan ImagesInterval = TimeSpan.FromMinutes(5);

    private readonly EngineVolumes _volumes = new(client, cluster);
    private NodeDescription? _description;
    private long? _imagesReadAt;
    private ImmutableArray<string> _images = [];
    private ImmutableArray<EngineVolume> _volumeInventory = [];
    private ImmutableArray<string> _managedDrivers = [];

    /// <summary>Returns the previous description if the engine's info call hangs but a ping succeeds.</summary>
    /// <remarks>A DNS lookup for an unreachable registry blocks the info call, but no other call.</remarks>
    public async Task<NodeDescription> DescribeAsync(
        Func<CancellationToken, Task<Engine.SystemInfoResponse>> readInfo, CancellationToken ct)
    {
        if (_description is not { } known)
            return _description = await ReadDescriptionAsync(readInfo, ct);
        using var deadline = new Deadline(DescribeTimeout, time, ct);
        try
        {
            return _description = await ReadDescriptionAsync(readInfo, deadline.Token);
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            await client.RequestAsync((docker, token) => docker.System.PingAsync(token), ct);
            return known;
        }
    }

    private async Task<NodeDescription> ReadDescriptionAsync(
        Func<CancellationToken, Task<Engine.SystemInfoResponse>> readInfo, CancellationToken ct)
    {
        await ReadVolumesAsync(ct);
        var description = InfoReader.Read(await readInfo(ct));
        return description with
        {
            Images = await GetImagesAsync(ct),
            Plugins = [.. description.Plugins.Union(_managedDrivers).Order(StringComparer.Ordinal)],
            Volumes = _volumeInventory.IsEmpty ? null : new VolumeInventory { Volumes = _volumeInventory },
        };
    }

    private async Task ReadVolumesAsync(CancellationToken ct)
    {
        using var deadline = new Deadline(VolumesTimeout, time, ct);
        try
        {
            _volumeInventory = await _volumes.ListAsync(deadline.Token);
            _managedDrivers = await _volumes.ListManagedDriversAsync(deadline.Token);
        }
        catch (Exception e) when (e is RuntimeException or OperationCanceledException && !ct.IsCancellationRequested)
        {
            // The previous lists stay: tasks can run without them.
        }
    }

    /// <summary>The list is refreshed rarely, because each change to it is replicated to all managers.</summary>
    private async Task<ImmutableArray<string>> GetImagesAsync(CancellationToken ct)
    {
        if (_imagesReadAt is { } read && time.GetElapsedTime(read) < ImagesInterval)
            return _images;
        _imagesReadAt = time.GetTimestamp();
        try
        {
            _images = ImageReader.Read(await (images?.ReconcileAsync(ListImagesAsync, ct) ?? ListImagesAsync(ct)));
        }
        catch (RuntimeException)
        {
            // The previous list stays: the engine may still be able to run tasks.
        }
        return _images;
    }

    private Task<IList<Engine.ImagesListResponse>> ListImagesAsync(CancellationToken ct) =>
        client.RequestAsync((docker, token) => docker.Images.ListImagesAsync(new(), token), ImagesTimeout, ct);
}
