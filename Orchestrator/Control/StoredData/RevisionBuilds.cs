using Orchestrator.Control.Stacks;
using Orchestrator.Core.Images;

namespace Orchestrator.Control.StoredData;

/// <summary>Derives build records from stack revisions, in which version 0.6 kept them. Pure.</summary>
public static class RevisionBuilds
{
    public static IEnumerable<BuildRecord> Of(StateSnapshot state) =>
        state.All(StoredKinds.StackRevisions).Values.DistinctBy(revision => (revision.Namespace, revision.Stack))
            .SelectMany(revision => Of(state.In(revision.Namespace), revision.Stack));

    /// <param name="state">the view of the stack's namespace</param>
    private static List<BuildRecord> Of(StateSnapshot state, string stack)
    {
        var records = new SortedDictionary<string, BuildRecord>(StringComparer.Ordinal);
        var seen = new HashSet<(string Tag, string Image)>();
        foreach (var revision in new StackRevisions(state, stack).All)
            foreach (var service in revision.Services)
            {
                var (tag, image) = (DeployedImages.TagOf(service.Spec), DeployedImages.Of(service));
                var (old, at) = (records.GetValueOrDefault(tag), revision.Meta.CreatedAt);
                // Without a stored baseline, only the revision's time is known.
                if (seen.Add((tag, image)) && IsOwnBuild(revision, service.Spec, image))
                    Set(new() { Tag = tag, Image = image, At = at, PushedAt = at.ToUnixTimeMilliseconds() }, image);
                else if (old is not null && revision.RollbackTo is not null)
                    Set(new() { Tag = tag, Image = image, At = at, PushedAt = at.ToUnixTimeMilliseconds() }, old.Image);
                if (revision.TagBaselines.FirstOrDefault(baseline => baseline.Tag == tag) is { } stored
                    && (records.ContainsKey(tag) || !IsBuiltElsewhere(stored.Image)))
                    Set(stored, records.GetValueOrDefault(tag)?.Image ?? stored.Image);
            }
        return [.. records.Values];

        void Set(TagBaseline baseline, string built) => records[baseline.Tag] = new()
        {
            Stack = stack, Namespace = state.Scope!, Tag = baseline.Tag, Image = built,
            Meta = ObjectMeta.New(baseline.At), RestoredImage = baseline.Image == built ? null : baseline.Image,
            BuiltAt = Math.Max(baseline.PushedAt, baseline.At.ToUnixTimeMilliseconds()), PushedAt = baseline.PushedAt,
            WasTagged = baseline.PushedAt > 0, RegistryDigest = baseline.RegistryDigest,
        };

        // Older revisions list no builds. The image's name shows one there.
        bool IsOwnBuild(StackRevision revision, ServiceSpec spec, string image) => revision.BuiltImages.Contains(image)
            || (!revision.IsExternal && PushedReference.IsPushed(image) && !IsBuiltElsewhere(image)
                && (PrivateImages.OwnerOf(image) is not null || DeployedImages.HasGeneratedName(spec, image)));

        bool IsBuiltElsewhere(string image) => state.All(StoredKinds.StackRevisions).Values
            .Any(other => other.Stack != stack && other.BuiltImages.Contains(image));
    }
}
