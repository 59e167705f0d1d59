using Orchestrator.Control.Safety;
using Orchestrator.Control.Services;

namespace Orchestrator.Control.Secrets;

/// <summary>Rotates secrets and configs (both are called files), and prunes their old versions. Pure.</summary>
public static class FileVersions
{
    /// <summary>The number of newest versions kept for rollback even if no revision references them.</summary>
    private const int KeptVersions = 5;

    public static SecretOrConfig? Find(StateSnapshot state, FileId id) =>
        (SecretOrConfig?)state.Secrets.GetValueOrDefault(id.Value) ?? state.Configs.GetValueOrDefault(id.Value);

    /// <summary>All versions with this file's name, newest first.</summary>
    public static IEnumerable<SecretOrConfig> Of(StateSnapshot state, SecretOrConfig file) =>
        (file is Secret ? state.Secrets.Values : (IEnumerable<SecretOrConfig>)state.Configs.Values)
            .Where(other => other.Namespace == file.Namespace
            && other.Name.Equals(file.Name, StringComparison.OrdinalIgnoreCase))
            .OrderByDescending(other => other.Number);

    /// <summary>Creates a new version, and updates each service that is not pinned to an older version.</summary>
    /// <param name="next">the new version: a copy of the current one, with a new ID and the changes applied</param>
    public static ImmutableArray<Change> RotationChanges(
        StateSnapshot state, SecretOrConfig current, SecretOrConfig next, DateTimeOffset now)
    {
        SecretOrConfig[] existing = [.. Of(state, current)];
        return
        [
            // Apply rejects a rotation that does not name all users, because it has missed a concurrent creation.
            .. ServiceFiles.UsersOf(state, current).Select(Change.Precondition),
            // Service updates come first: they may require the current version before it is marked as replaced.
            .. existing.SelectMany(file => ServiceFiles.UsersOf(state, file)).DistinctBy(service => service.Id)
                .SelectMany(service => ServiceRotation.Changes(state, service, existing, next.Id, now)),
            Change.Update(current with { IsReplaced = true, Meta = current.Meta.Touched(now) }),
            Change.Create(next with { Meta = ObjectMeta.New(now), Number = current.Number + 1 }),
            .. DeleteUnused(state, existing.Skip(KeptVersions - 1), deleted: []),
        ];
    }

    /// <summary>A client may have looked up an ID before a rotation. Its reference then means the current version,
    /// unless it is pinned, or the service has that version already, as after a rollback.</summary>
    /// <param name="stored">the spec that this one replaces or copies; null if there is none</param>
    public static ServiceSpec WithCurrentVersions(StateSnapshot state, ServiceSpec spec, ServiceSpec? stored) =>
        ServiceFiles.MapReferences(spec, use =>
            !use.IsPinned && Find(state, use.Id) is { IsReplaced: true } old
            && (stored is null || !SpecReferences.FilesOf(stored).Any(kept => kept.Id == use.Id))
                ? use with { Id = Of(state, old).First().Id }
                : use);

    /// <summary>Strips the versions, so that specs that differ only in versions compare equal.</summary>
    public static ServiceSpec WithoutVersions(ServiceSpec spec) =>
        ServiceFiles.MapReferences(spec, use => use with { Id = new FileId(use.Name) });

    /// <summary>Whether the specs start the same tasks, apart from the versions of secrets and configs.</summary>
    public static bool AreSameExceptRotations(ServiceSpec one, ServiceSpec other) =>
        TemplateIdentity.AreSameVersion(WithoutVersions(one), WithoutVersions(other));

    /// <summary>Deletes the old versions that only these revisions referenced.</summary>
    public static IEnumerable<Change> Expired(StateSnapshot state, ImmutableArray<ServiceRevision> deleted) => Expired(
        state, deleted.SelectMany(revision => SpecReferences.FilesOf(revision.Spec)).Select(use => use.Id), deleted);

    /// <param name="released">the file versions that the deleted revisions referenced</param>
    /// <param name="deleted">the deleted revisions of services or stacks</param>
    public static IEnumerable<Change> Expired(
        StateSnapshot state, IEnumerable<FileId> released, IEnumerable<IStoreObject> deleted) => DeleteUnused(
        state,
        released.Distinct().Select(id => Find(state, id)).OfType<SecretOrConfig>().Where(file => file.IsReplaced)
            .Where(file => Of(state, file).Skip(KeptVersions).Any(old => old.Id == file.Id)),
        deleted);

    private static IEnumerable<Change> DeleteUnused(
        StateSnapshot state, IEnumerable<SecretOrConfig> files, IEnumerable<IStoreObject> deleted)
    {
        SecretOrConfig[] old = [.. files];
        if (old.Length == 0)
            return [];
        var referenced = new InUse(state).RetainedFiles(deleted).ToHashSet();
        return old.Where(file => !referenced.Contains(file.Id)).Select(Change.Delete);
    }
}
