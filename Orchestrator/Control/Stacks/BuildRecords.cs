using Orchestrator.Control.Images;

namespace Orchestrator.Control.Stacks;

/// <summary>Reads and writes <see cref="BuildRecord"/>s. Pure. States are scoped to one namespace.</summary>
public static class BuildRecords
{
    public static BuildRecord? Find(StateSnapshot state, string stack, string tag) =>
        state.All(StoredKinds.Builds).GetValueOrDefault(StackRevision.PrefixOf(state.Scope!, stack) + tag);

    /// <summary>A new record also deletes those whose image is gone and whose tag no revision has, so that short-lived
    /// stacks and tags do not fill the store.</summary>
    public static List<Change> Write(StateSnapshot state, IReadOnlyList<BuildRecord> records)
    {
        var table = state.All(StoredKinds.Builds);
        List<Change> changes =
            [.. records.Select(one => table.ContainsKey(one.Key) ? Change.Update(one) : Change.Create(one))];
        if (records.All(record => table.ContainsKey(record.Key)))
            return changes;
        var onNodes = ImageCatalog.Copies(state).Select(copy => copy.Name.Digest).ToHashSet();
        var obsolete = table.Values.ExceptBy(records.Select(record => record.Key), old => old.Key)
            .Where(old => !onNodes.Contains(DeployedImages.DigestOf(old.Image)))
            .Where(old => !new StackRevisions(state, old.Stack).All.SelectMany(revision => revision.Services)
                .Any(service => DeployedImages.TagOf(service.Spec) == old.Tag));
        return [.. changes, .. obsolete.Select(Change.Delete)];
    }
}
