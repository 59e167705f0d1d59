namespace Orchestrator.Control.Stacks;

/// <summary>
/// Records a stack revision's images, so that a later deployment without a build can reuse them. A rollback does not
/// rerun a one-shot service, such as a migration, so that service keeps its newer image. The image of the rollback's
/// target revision is then saved as the service's <see cref="RecordedService.RolledBackImage"/>. Pure.
/// </summary>
public static class DeployedImages
{
    public static string Of(RecordedService service) =>
        service.RolledBackImage ?? service.Spec.Template.Container.Image;

    /// <summary>Sets each service's RolledBackImage, and the list of images that a deployment has built.</summary>
    /// <param name="current">the new revision, with the images that its own deployment has built</param>
    public static StackRevision Record(StackRevision current, StackRevision? last, IReadOnlyList<StackRevision> history)
    {
        var rollbackTarget = history.FirstOrDefault(item => item.Number == current.RollbackTo);
        var redeployed = current.RollbackTo is null ? current.Deployment?.Services ?? [] : [];
        var baselineByName =
            (rollbackTarget ?? last)?.Services.ToDictionary(item => item.Spec.Name, StringComparer.Ordinal) ?? [];
        ImmutableArray<RecordedService> services =
            [.. current.Services.Select(service => service with { RolledBackImage = UnrestoredImageOf(service) })];
        // Compared by digest, because the managers normalize image names.
        var built = history.SelectMany(item => item.BuiltImages).Concat(current.BuiltImages).Select(DigestOf)
            .ToHashSet();
        return current with
        {
            Services = services,
            BuiltImages = [.. services.Select(Of).Distinct().Where(image => built.Contains(DigestOf(image)))],
        };

        static string DigestOf(string image) => image.Split('@')[^1];

        string? UnrestoredImageOf(RecordedService service)
        {
            var (name, image) = (service.Spec.Name, service.Spec.Template.Container.Image);
            if (redeployed.Contains(name) || !baselineByName.TryGetValue(name, out var baseline))
                return null;
            // A rollback saves the target's image, unless the service already has that image.
            if (rollbackTarget is not null)
                return Of(baseline) == image ? null : Of(baseline);
            // Later revisions inherit the saved image until the service is deployed again or its image changes.
            return baseline.Spec.Template.Container.Image == image ? baseline.RolledBackImage : null;
        }
    }
}
