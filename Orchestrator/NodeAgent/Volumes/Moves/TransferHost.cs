using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;

namespace Orchestrator.NodeAgent.Volumes.Moves;

/// <summary>Gives the sender and the receiver of a volume move access to their node's volumes and images.</summary>
/// <param name="ScratchDirectory">where the sender keeps its temporary list of the receiver's files</param>
internal sealed record TransferHost(IVolumeRuntime Runtime, TimeProvider Clock, string ScratchDirectory)
{
    /// <summary>The bytes that must stay free on a file system of the given size.</summary>
    public Func<long, long> Reserve { get; init; } = _ => 0;

    /// <exception cref="RuntimeException">Rejected: the volume is gone</exception>
    public async Task<string> LocateAsync(VolumeReference volume, CancellationToken ct) =>
        await Runtime.LocateVolumeAsync(volume, ct)
        ?? throw RuntimeException.Rejected($"volume {volume.Name} was deleted");

    /// <summary>Fails if the volume is in use: an unmanaged container may run after the tasks have stopped.</summary>
    /// <returns>the volume's directory</returns>
    public async Task<string> LocateUnusedAsync(VolumeReference volume, CancellationToken ct) =>
        await Runtime.FindVolumeUserAsync(volume, ct) is { } user
            ? throw RuntimeException.Rejected($"container {user} uses volume {volume.Name}: stop that container first")
            : await LocateAsync(volume, ct);

    /// <summary>Pulls the images, creates any missing volumes, and returns the volumes' directories.</summary>
    /// <param name="replacements">receives those of the host paths that return to their folders</param>
    public async Task<string[]> PrepareAsync(
        VolumeTransferStreamRequest request, List<FolderReplacement> replacements, CancellationToken ct)
    {
        if (Runtime is DockerRuntime docker)
            foreach (var image in request.Images)
                await new ImageFetcher(docker.Client, Clock, docker.Images as ImageStore)
                    .FetchAsync(StubTaskFor(image), ct);
        var directories = new List<string>();
        foreach (var volume in request.Volumes)
        {
            if (await FolderReplacement.OpenAsync(Runtime, volume, ct) is { } replacement)
            {
                replacements.Add(replacement);
                directories.Add(await replacement.PrepareAsync(ct));
                continue;
            }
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
