using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;

namespace Orchestrator.NodeAgent.Volumes.Moves;

/// <summary>What the sender and the receiver of a volume transfer need from their node.</summary>
/// <param name="ScratchDirectory">for the sender's index</param>
internal sealed record TransferHost(IVolumeRuntime Runtime, TimeProvider Clock, string ScratchDirectory)
{
    /// <summary>The bytes that must stay free on a file system of the given size.</summary>
    public Func<long, long> Reserve { get; init; } = _ => 0;

    /// <exception cref="RuntimeException">Rejected: the volume is gone</exception>
    public async Task<string> LocateAsync(VolumeReference volume, CancellationToken ct) =>
        await Runtime.LocateVolumeAsync(volume, ct)
        ?? throw new RuntimeException(RuntimeFailure.Rejected, $"volume {volume.Name} was deleted");

    /// <summary>A container outside the cluster's control may use a volume whose tasks have stopped.</summary>
    /// <returns>the volume's directory</returns>
    public async Task<string> LocateUnusedAsync(VolumeReference volume, CancellationToken ct) =>
        await Runtime.FindVolumeUserAsync(volume, ct) is { } user
            ? throw new RuntimeException(
                RuntimeFailure.Rejected, $"container {user} uses volume {volume.Name}: stop that container first")
            : await LocateAsync(volume, ct);

    /// <returns>the directories of the volumes, which may exist from an earlier attempt</returns>
    public async Task<string[]> PrepareAsync(VolumeTransferStreamRequest request, CancellationToken ct)
    {
        if (Runtime is DockerRuntime docker)
            foreach (var image in request.Images)
                await new ImageFetcher(docker.Client, Clock, docker.Images as ImageStore)
                    .FetchAsync(StubTaskFor(image), ct);
        var directories = new List<string>();
        foreach (var volume in request.Volumes)
        {
            await Runtime.CreateVolumeAsync(volume, ct);
            directories.Add(await LocateUnusedAsync(volume, ct));
        }
        return [.. directories];
    }

    private static RuntimeTask StubTaskFor(PrefetchedImage image) =>
        new(default, default, default, image.Service ?? default, "", "", new ContainerSpec { Image = image.Image })
        {
            RegistryAuth = image.RegistryAuth, Pull = image.MayPull ? PullPolicy.Always : PullPolicy.Never,
            Namespace = image.Namespace, OffersPeerImages = image.Service is not null,
        };
}
