using Orchestrator.Core.Names;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>
/// Protects pushed images, which came from a client and are in no registry, from <c>docker image prune -a</c>. The
/// prune spares an image that has a container, so each image gets a pin: a container that is never started.
/// </summary>
internal sealed class ImagePins(EngineClient client)
{
    private const string Purpose = PlaceholderPurposes.ImagePin;
    private const int NameDigits = 24;

    private readonly PlaceholderContainers _containers = new(client);
    private readonly KeyedLock _lock = new();

    /// <summary>Pins exactly these images.</summary>
    /// <param name="desired">returns image ids; called while the lock is held</param>
    public async Task ReconcileAsync(Func<IEnumerable<string>> desired, CancellationToken ct)
    {
        using var pinLock = await _lock.EnterAsync(Purpose, ct);
        var pins = await _containers.ListAsync(Purpose, ct);
        var images = desired().ToHashSet(StringComparer.Ordinal);
        foreach (var pin in pins.Where(pin => !images.Contains(pin.ImageID)))
            await _containers.RemoveAsync(pin.ID, ct);
        RuntimeException? failure = null;
        foreach (var image in images.Except(pins.Select(pin => pin.ImageID)))
        {
            try
            {
                await _containers.CreateAsync(NameOf(image), image, Purpose, ct);
            }
            catch (RuntimeException e) when (e.Status() is not null)
            {
                failure = e; // one image must not leave the others unprotected
            }
        }
        if (failure is not null)
            throw failure;
    }

    public async Task<bool> IsPinnedAsync(string image, CancellationToken ct) =>
        await client.FindContainerAsync(NameOf(image), ct) is not null;

    public async Task WithoutPinAsync(string image, Func<Task> remove, CancellationToken ct)
    {
        using var pinLock = await _lock.EnterAsync(Purpose, ct);
        await _containers.RemoveAsync(NameOf(image), ct);
        await remove();
    }

    private static string NameOf(string image) => $"swarmnet-image-{image[^Math.Min(NameDigits, image.Length)..]}";
}
