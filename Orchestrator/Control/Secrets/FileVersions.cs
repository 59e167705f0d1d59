using Orchestrator.Control.Safety;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Secrets;

/// <summary>
/// The versions of secrets and configs: who goes over to the newest one, and which are forgotten. Pure.
/// </summary>
internal static class FileVersions
{
    /// <summary>Newest versions that stay for a rollback though no revision of a service names them.</summary>
    private const int Kept = 5;

    public static TaskFile? Find(StateSnapshot state, FileId id) =>
        (TaskFile?)state.Secrets.GetValueOrDefault(id.Value) ?? state.Configs.GetValueOrDefault(id.Value);

    /// <summary>All that have the name of this one, or have had it, newest first.</summary>
    public static IEnumerable<TaskFile> Of(StateSnapshot state, TaskFile file) =>
        (file is Secret ? state.Secrets.Values : (IEnumerable<TaskFile>)state.Configs.Values)
            .Where(other => other.Namespace == file.Namespace
            && other.Name.Equals(file.Name, StringComparison.OrdinalIgnoreCase))
            .OrderByDescending(other => other.Number);

    /// <summary>
    /// Another one takes over the name, and the services that follow go over to it, each by an update of its own.
    /// </summary>
    /// <param name="present">which has the name now</param>
    /// <param name="next">made from it: another id, and what else is to be otherwise</param>
    public static ImmutableArray<Change> Succession(
        StateSnapshot state, TaskFile present, TaskFile next, DateTimeOffset now)
    {
        TaskFile[] older = [.. Of(state, present)];
        return
        [
            // They come first: they may need a version as it is before it loses its name.
            .. older.SelectMany(file => ServiceFiles.UsersOf(state, file)).DistinctBy(service => service.Id)
                .SelectMany(service => Taken(state, service, older, next.Id, now)),
            Change.Update(present with { IsReplaced = true, Meta = present.Meta.Touched(now) }),
            Change.Create(next with { Meta = ObjectMeta.New(now), Number = present.Number + 1 }),
            .. Unnamed(state, older.Skip(Kept - 1), gone: []),
        ];
    }

    private static IEnumerable<Change> Taken(
        StateSnapshot state, Service service, TaskFile[] older, FileId next, DateTimeOffset now)
    {
        // Addresses and ports are none of a file's business: they stay, and nothing can refuse this.
        return SpecReferences.FilesOf(service.Spec).Any(Follows)
            ? Revisions.Next(state, service, service with
            {
                Spec = ServiceFiles.With(service.Spec, one => Follows(one) ? one with { Id = next } : one),
            }, UpdateState.Updating, Revisions.InProgress, now)
            : [];

        bool Follows(FileReference one) => !one.IsPinned && older.Any(file => file.Id == one.Id);
    }

    /// <summary>Two specs that differ in versions only are the same without them.</summary>
    public static ServiceSpec Without(ServiceSpec spec) =>
        ServiceFiles.With(spec, one => one with { Id = new FileId(one.Name) });

    /// <summary>Deletes of older versions to which only these revisions led.</summary>
    public static IEnumerable<Change> Expired(StateSnapshot state, ImmutableArray<ServiceRevision> gone) =>
        Expired(state, gone.SelectMany(revision => SpecReferences.FilesOf(revision.Spec)).Select(one => one.Id), gone);

    /// <param name="released">the versions that the deleted revisions name</param>
    /// <param name="gone">revisions of services or stacks</param>
    public static IEnumerable<Change> Expired(
        StateSnapshot state, IEnumerable<FileId> released, IEnumerable<IStoreObject> gone) => Unnamed(
        state,
        released.Distinct().Select(id => Find(state, id)).OfType<TaskFile>().Where(file => file.IsReplaced)
            .Where(file => Of(state, file).Skip(Kept).Any(old => old.Id == file.Id)),
        gone);

    private static IEnumerable<Change> Unnamed(
        StateSnapshot state, IEnumerable<TaskFile> files, IEnumerable<IStoreObject> gone)
    {
        TaskFile[] old = [.. files];
        if (old.Length == 0)
            return [];
        var named = new InUse(state).KeptFiles(gone).ToHashSet();
        return old.Where(file => !named.Contains(file.Id)).Select(Change.Delete);
    }
}
