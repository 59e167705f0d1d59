using System.Collections.Concurrent;
using Orchestrator.Core.Images;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <param name="Volumes">the <c>VOLUME</c> paths</param>
internal sealed record ImageTraits(ImmutableArray<string> Volumes, bool HasHealthCheck);

/// <summary>Inspects the images of tasks. All tasks of an immutable reference share one inspection.</summary>
internal sealed class ImageConfigs(EngineClient client)
{
    private const int MaxKnown = 256;

    private readonly ConcurrentDictionary<string, ImageTraits> _known = new(StringComparer.Ordinal);
    private readonly KeyedLock _inspections = new();

    /// <param name="reference">as the task's spec has it</param>
    /// <param name="engineName">the name under which the engine has the image; null if it was not fetched yet</param>
    /// <returns>null if the image must be fetched first</returns>
    public async Task<ImageTraits?> FindAsync(string reference, string? engineName, CancellationToken ct)
    {
        if (!ImageName.IsImmutable(reference))
            return await InspectAsync(engineName ?? reference, ct);
        using var turn = await _inspections.EnterAsync(reference, ct);
        if (_known.TryGetValue(reference, out var known))
            return known;
        if ((engineName is null && PushedReference.IsPushed(reference))
            || await InspectAsync(engineName ?? reference, ct) is not { } found)
            return null;
        if (_known.Count >= MaxKnown)
            _known.Clear();
        return _known[reference] = found;
    }

    private async Task<ImageTraits?> InspectAsync(string name, CancellationToken ct) =>
        await client.FindImageAsync(name, ct) is { } image
            ? new([.. image.Config?.Volumes?.Keys ?? []], image.Config?.Healthcheck?.Test is [not "NONE", ..])
            : null;
}
