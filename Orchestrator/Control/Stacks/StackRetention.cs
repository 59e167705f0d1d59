using Orchestrator.Control.Safety;
using Orchestrator.Control.Secrets;

namespace Orchestrator.Control.Stacks;

/// <summary>When a deployment prunes a secret or config (a "file"), keeps a copy of it as a <see cref="PrunedFile"/>
/// for as long as a rollback of the stack may need it. Each state is scoped to the stack's namespace. Pure.</summary>
public static class StackRetention
{
    /// <summary>Copies the versions that a rollback may need, before a deployment prunes them.</summary>
    /// <param name="versions">the versions of one secret or config, newest first</param>
    public static IEnumerable<Change> Retain(
        StateSnapshot state, IReadOnlyList<SecretOrConfig> versions, DateTimeOffset now)
    {
        if (StackObjects.StackOf(versions[0]) is not { } stack)
            yield break;
        var history = new StackRevisions(state, stack);
        var needed = history.All.SelectMany(revision => revision.Files).Select(file => file.Id).ToHashSet();
        foreach (var file in versions.Where(file => needed.Contains(file.Id)))
        {
            yield return Change.Precondition(history.Newest!);
            yield return Change.Create(new PrunedFile
            {
                Id = file.Id, Stack = stack, Namespace = file.Namespace, Meta = ObjectMeta.New(now),
                PrunedIn = history.Newest!.Number, Secret = file as Secret, Config = file as Config,
            });
        }
    }

    /// <summary>Removing a secret or config also deletes the kept copies with the same name.</summary>
    public static IEnumerable<Change> DeleteRetained(StateSnapshot state, SecretOrConfig file) =>
        state.All(StoredKinds.PrunedFiles).Values
            .Where(pruned => pruned.File.Name == file.Name && pruned.File.GetType() == file.GetType())
            .Select(Change.Delete);

    public static PrunedFile? FindRetained(StateSnapshot state, string stack, FileId id) =>
        state.All(StoredKinds.PrunedFiles).GetValueOrDefault(StackRevision.PrefixOf(state.Scope!, stack) + id.Value);

    /// <summary>The revision's files, except those that its own deployment pruned after the snapshot.</summary>
    public static IEnumerable<RecordedFile> FilesOf(StateSnapshot state, StackRevision revision) =>
        revision.Files.Where(file => FindRetained(state, revision.Stack, file.Id)?.PrunedIn != revision.Number);

    /// <summary>Deletes these revisions, and the file versions that only a rollback to one of them needed.</summary>
    public static IEnumerable<Change> Delete(StateSnapshot state, string stack, IReadOnlyList<StackRevision> revisions)
    {
        if (revisions.Count == 0)
            return [];
        var stillNeeded = new StackRevisions(state, stack).All.Except(revisions).SelectMany(InUse.FilesOf);
        var released = revisions.SelectMany(InUse.FilesOf).Except(stillNeeded).ToList();
        return
        [
            .. revisions.Select(Change.Delete),
            .. released.Select(id => FindRetained(state, stack, id)).OfType<PrunedFile>().Select(Change.Delete),
            .. FileVersions.Expired(state, released, revisions),
        ];
    }

    /// <summary>If the changes delete a stack's last object, also deletes the stack's revision history.</summary>
    public static ImmutableArray<Change> WithCleanup(StateSnapshot state, ImmutableArray<Change> changes)
    {
        if (state.Scope is null || !changes.Any(change => change.Kind == ChangeKind.Delete))
            return changes;
        var deleted = changes.Where(change => change.Kind == ChangeKind.Delete).ToList();
        var deletedKeys = deleted.Select(change => change.Key).ToHashSet(StringComparer.Ordinal);
        var stacks = deleted.Select(change => StoredKinds.Of(change.Table).Find(state, change.Key))
            .Select(StackObjects.StackOf).OfType<string>().Distinct();
        foreach (var stack in stacks)
        {
            var history = new StackRevisions(state, stack);
            var isEmptyOrDeploying = history.Newest is null or { IsUnfinished: true };
            if (isEmptyOrDeploying || changes.Any(change => change.Value is PrunedFile)) // a rollback needs that file
                continue;
            if (new StackObjects(state, stack).All.All(value => deletedKeys.Contains(value.Key)))
                foreach (var deletion in Delete(state, stack, history.All))
                    if (deletedKeys.Add(deletion.Key)) // the changes may delete the object already
                        changes = changes.Add(deletion);
        }
        return changes;
    }

    public static Change[] DeleteAll(StateSnapshot state) =>
    [
        .. state.All(StoredKinds.StackRevisions).Values.Select(Change.Delete),
        .. state.All(StoredKinds.PrunedFiles).Values.Select(Change.Delete),
        .. state.All(StoredKinds.StackPathTables).Values.Select(Change.Delete),
        .. state.All(StoredKinds.Builds).Values.Select(Change.Delete),
        .. state.All(StoredKinds.ReleasedRules).Values.Select(Change.Delete),
    ];
}
