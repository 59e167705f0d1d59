using Orchestrator.Manager.Api.Engines;

namespace Orchestrator.Manager.Api.Images;

/// <summary>The facts about images that only engines and registries have.</summary>
internal interface IImageFacts
{
    /// <inheritdoc cref="ImageLookups.TryVolumesAsync"/>
    Task<IReadOnlyList<string>?> VolumesAsync(ManagerContext manager, string image, string? auth, CancellationToken ct);

    /// <summary>Whether the task's node now has another image under the name that the task's container was created
    /// from. False if the engine does not respond.</summary>
    Task<bool> HasTagMovedAsync(ManagerContext manager, ServiceTask task, string image, CancellationToken ct);
}

internal sealed class ImageFacts(ApiContext context) : IImageFacts
{
    public Task<IReadOnlyList<string>?> VolumesAsync(
        ManagerContext manager, string image, string? auth, CancellationToken ct) =>
        new ImageLookups(context).TryVolumesAsync(manager, image, auth, ct);

    public async Task<bool> HasTagMovedAsync(
        ManagerContext manager, ServiceTask task, string image, CancellationToken ct)
    {
        if (task is not { NodeId: { } node, Status.Container.ContainerId: [_, ..] id }
            || context.Engines.OfCluster(manager).Of(node) is not { IsUnresponsive: false } engine)
            return false;
        try
        {
            return await engine.FindAsync($"/containers/{id}/json", ct) is { } container
                && await engine.FindAsync($"/images/{image}/json", ct) is { } tagged
                && (string?)container.Field("Image") != (string?)tagged.Field("Id");
        }
        catch (ApiException)
        {
            return false;
        }
    }
}
