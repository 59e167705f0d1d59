using Orchestrator.Core.Images;

namespace Orchestrator.Control.Stacks;

/// <summary>Records a stack revision's images, so that a later deployment without a build can reuse them.</summary>
/// <remarks>Pure. A rollback skips some services that run only once, in older revisions every migration. After one
/// from v2 to v1, such a spec still has the image v2. Its <see cref="RecordedService.RolledBackImage"/> is v1,
/// the image that was rolled back to, and that the next deployment must reuse.</remarks>
public static class DeployedImages
{
    public static string Of(RecordedService service) =>
        service.RolledBackImage ?? service.Spec.Template.Container.Image;

    /// <summary>The canonical form of the image's name in the stack's files.</summary>
    public static string TagOf(ServiceSpec spec) =>
        ImageName.NamesOf(spec.Labels.GetValueOrDefault(StackLabels.Image, "").Split('@')[0])[^1];

    /// <summary>A service with <c>build</c> but no <c>image</c> gets the tag <c>STACK_SERVICE:latest</c>.</summary>
    public static bool HasGeneratedName(ServiceSpec spec, string image) =>
        spec.Labels.ContainsKey(StackLabels.Namespace)
        && image.StartsWith($"{spec.Name}:latest@", StringComparison.OrdinalIgnoreCase);

    /// <summary>Services that are built from one source differ in the image's name, but not in its digest.</summary>
    /// <returns>the whole name if the image is not pinned</returns>
    public static string DigestOf(string image) => image.Split('@')[^1];

    /// <inheritdoc cref="DigestOf(string)"/>
    public static string DigestOf(ServiceSpec spec) => DigestOf(spec.Template.Container.Image);

    /// <summary>Sets each service's RolledBackImage, and the list of images that a deployment has built.</summary>
    /// <param name="current">the new revision, with the images that its own deployment has built</param>
    public static StackRevision Record(StackRevision current, StackRevision? last, IReadOnlyList<StackRevision> history)
    {
        var rollbackTarget = history.FirstOrDefault(item => item.Number == current.RollbackTo);
        var redeployed = current.RollbackTo is null ? current.Deployment?.Services ?? [] : [];
        // A rollback is compared with its target, and any other revision with the last one.
        var baseByName =
            (rollbackTarget ?? last)?.Services.ToDictionary(item => item.Spec.Name, StringComparer.Ordinal) ?? [];
        ImmutableArray<RecordedService> services =
            [.. current.Services.Select(service => service with { RolledBackImage = RolledBackImageOf(service) })];
        // Compared by digest, because the managers normalize image names.
        var built = history.SelectMany(item => item.BuiltImages).Concat(current.BuiltImages).Select(DigestOf)
            .ToHashSet();
        return current with
        {
            Services = services,
            BuiltImages = [.. services.Select(Of).Distinct().Where(image => built.Contains(DigestOf(image)))],
        };

        string? RolledBackImageOf(RecordedService service)
        {
            var (name, image) = (service.Spec.Name, service.Spec.Template.Container.Image);
            if (redeployed.Contains(name) || !baseByName.TryGetValue(name, out var recorded))
                return null;
            if (rollbackTarget is not null) // saves the target's image, unless the spec has got it
                return Of(recorded) == image ? null : Of(recorded);
            // The last revision's saved image carries over while the spec's image stays the same.
            return recorded.Spec.Template.Container.Image == image ? recorded.RolledBackImage : null;
        }
    }
}
