namespace Orchestrator.Control.Stacks;

/// <summary>
/// Records a stack revision's images, so that a later deployment without a build can reuse them. A rollback does not
/// rerun a one-shot service, such as a migration, so that service keeps its newer image. The earlier image is saved as
/// <see cref="RecordedService.RolledBackImage"/> until the service is deployed again or its image changes. Pure.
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
            [.. current.Services.Select(service => service with { RolledBackImage = RolledBackImageOf(service) })];
        // Compared by digest, because the managers normalize image names.
        var built = history.SelectMany(item => item.BuiltImages).Concat(current.BuiltImages).Select(DigestOf)
            .ToHashSet();
        return current with
        {
            Services = services,
            BuiltImages = [.. services.Select(Of).Distinct().Where(image => built.Contains(DigestOf(image)))],
        };

        static string DigestOf(string image) => image.Split('@')[^1];

        string? RolledBackImageOf(RecordedService service)
        {
            if (redeployed.Contains(service.Spec.Name) || !baselineByName.TryGetValue(service.Spec.Name, out var old))
                return null;
            var image = service.Spec.Template.Container.Image;
            if (rollbackTarget is not null) // save the target's image if the rollback has not restored it
                return Of(old) == image ? null : Of(old);
            return old.Spec.Template.Container.Image == image ? old.RolledBackImage : null;
        }
    }
}
