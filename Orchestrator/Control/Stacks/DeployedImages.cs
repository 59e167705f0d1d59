namespace Orchestrator.Control.Stacks;

/// <summary>Remembers the images that a deployment without a build keeps. Pure.</summary>
internal static class DeployedImages
{
    public static string Of(RecordedService service) =>
        service.RolledBackImage ?? service.Spec.Template.Container.Image;

    /// <param name="present">with the images that its own deployment has built</param>
    /// <param name="last">the revision before it</param>
    public static StackRevision Record(StackRevision present, StackRevision? last, IReadOnlyList<StackRevision> all)
    {
        var target = all.FirstOrDefault(one => one.Number == present.RollbackTo);
        var requested = present.RollbackTo is null ? present.Deployment?.Services ?? [] : [];
        var earlier = (target ?? last)?.Services.ToDictionary(one => one.Spec.Name, StringComparer.Ordinal) ?? [];
        ImmutableArray<RecordedService> services =
            [.. present.Services.Select(service => service with { RolledBackImage = RolledBackImageOf(service) })];
        // By digest, because the managers complete an image's name.
        var built = all.SelectMany(one => one.BuiltImages).Concat(present.BuiltImages).Select(DigestOf).ToHashSet();
        return present with
        {
            Services = services,
            BuiltImages = [.. services.Select(Of).Distinct().Where(image => built.Contains(DigestOf(image)))],
        };

        static string DigestOf(string image) => image.Split('@')[^1];

        string? RolledBackImageOf(RecordedService service)
        {
            if (requested.Contains(service.Spec.Name) || !earlier.TryGetValue(service.Spec.Name, out var old))
                return null;
            var image = service.Spec.Template.Container.Image;
            if (target is not null)
                return Of(old) == image ? null : Of(old);
            return old.Spec.Template.Container.Image == image ? old.RolledBackImage : null;
        }
    }
}
