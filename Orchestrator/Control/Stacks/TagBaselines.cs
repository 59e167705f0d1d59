using Orchestrator.Core.Images;

namespace Orchestrator.Control.Stacks;

/// <summary>Finds each built tag's <see cref="TagBaseline"/> in a stack's history. Pure.</summary>
public static class TagBaselines
{
    /// <summary>Each revision repeats the baselines of its tags, because earlier revisions expire.</summary>
    public static ImmutableArray<TagBaseline> OfNewest(IReadOnlyList<StackRevision> history)
    {
        var baselines = ByTag(history);
        var tags = history[^1].Services.Select(service => TagOf(service.Spec)).Distinct();
        return [.. tags.Where(baselines.ContainsKey).Select(tag => baselines[tag])];
    }

    /// <param name="history">oldest first</param>
    public static Dictionary<string, TagBaseline> ByTag(IEnumerable<StackRevision> history)
    {
        var baselines = new Dictionary<string, TagBaseline>(StringComparer.Ordinal);
        var seenImages = new HashSet<string>(StringComparer.Ordinal);
        foreach (var revision in history)
        {
            AddEstimates(baselines, seenImages, revision);
            foreach (var stored in revision.TagBaselines)
                baselines[stored.Tag] = stored;
        }
        return baselines;
    }

    /// <summary>The canonical form of the image's name in the Compose file.</summary>
    public static string TagOf(ServiceSpec spec) =>
        ImageName.NamesOf(spec.Labels.GetValueOrDefault(StackLabels.Image, ""))[^1];

    private static bool IsBuildOf(StackRevision revision, string image) =>
        revision.BuiltImages.Contains(image) || PrivateImages.OwnerOf(image) is not null;

    /// <summary>Stepwise commands and older revisions have no baseline, so only their time is known.</summary>
    private static void AddEstimates(
        Dictionary<string, TagBaseline> baselines, HashSet<string> seen, StackRevision revision)
    {
        var isRollback = revision.RollbackTo is not null;
        var candidates = revision.Services.Where(item => isRollback || IsBuildOf(revision, DeployedImages.Of(item)));
        foreach (var services in candidates.GroupBy(service => TagOf(service.Spec)))
        {
            var images = services.Select(DeployedImages.Of).ToList();
            var hasNewBuild = images.Exists(image => IsBuildOf(revision, image) && !seen.Contains(image));
            seen.UnionWith(images);
            var at = revision.Meta.CreatedAt;
            if (hasNewBuild || (isRollback && baselines.ContainsKey(services.Key)))
                baselines[services.Key] =
                    new() { Tag = services.Key, Image = images[0], At = at, PushedAt = at.ToUnixTimeMilliseconds() };
        }
    }
}
