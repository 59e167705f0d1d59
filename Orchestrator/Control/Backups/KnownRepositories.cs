using Orchestrator.Core.Serialization;

namespace Orchestrator.Control.Backups;

/// <summary>Reads and writes the <see cref="KnownRepository"/> records. Pure.</summary>
public static class KnownRepositories
{
    public const int MaxEarlierPasswords = 5;

    /// <summary>The newest records that are kept although their secret was removed.</summary>
    private const int MaxWithoutSecret = 256;

    public static IEnumerable<KnownRepository> All(StateSnapshot state) => state.All(StoredKinds.Repositories).Values;

    public static IEnumerable<KnownRepository> Of(StateSnapshot state, string ns, BackupRepository repository) =>
        All(state).Where(known => known.IsOf(ns, repository));

    /// <summary>Whether the node must find a repository at the location, whichever policy has used it.</summary>
    public static bool MustExist(StateSnapshot state, string location, NodeId? node) =>
        All(state).Any(known => known.Location == location && known.IsVisibleFrom(node));

    /// <param name="opened">has the password that has just opened the repository</param>
    /// <param name="isNew">the repository was created. An earlier one may return, so its passwords are kept</param>
    public static ImmutableArray<Change> Record(
        StateSnapshot state, KnownRepository opened, bool isNew, DateTimeOffset now)
    {
        var old = state.All(StoredKinds.Repositories).GetValueOrDefault(opened.Key);
        string[] earlier = old switch
        {
            not null when isNew => [opened.Password, old.Password, .. old.EarlierPasswords],
            { Password.Length: > 0 } => [.. old.EarlierPasswords],
            _ => [opened.Password],
        };
        return Put(state, opened with { EarlierPasswords = Limited(earlier) }, now);
    }

    /// <summary>A backup keeps its settings if the policy gets another password secret meanwhile. That secret had
    /// nothing to inherit if the repository was not recorded yet.</summary>
    public static ImmutableArray<Change> RecordForPolicy(
        StateSnapshot state, BackupRun run, KnownRepository opened, DateTimeOffset now)
    {
        var present = new BackupCatalog(state).PolicyOf(run.Namespace, run.Volume)?.Settings.Repository;
        if (run.IsRestore || present?.Location != opened.Location
            || !opened.IsOf(run.Namespace, run.Settings.Repository))
            return [];
        var heir = opened with { PasswordSecret = present.PasswordSecret };
        return heir.Key == opened.Key || state.All(StoredKinds.Repositories).ContainsKey(heir.Key)
            ? []
            : Record(state, heir, isNew: false, now);
    }

    public static ImmutableArray<Change> RecordError(
        StateSnapshot state, string key, ResticResult failure, DateTimeOffset now) =>
        state.All(StoredKinds.Repositories).GetValueOrDefault(key) is { } known
            ? Put(state, known with { Error = failure.Error, IsMissing = failure.IsRepositoryMissing }, now)
            : [];

    /// <summary>A policy's new password secret inherits the passwords of its earlier one, as in a rotation.</summary>
    public static IEnumerable<Change> AfterPolicyChange(
        StateSnapshot state, BackupPolicy? old, BackupPolicy next, DateTimeOffset now)
    {
        var repository = next.Settings.Repository;
        if (old?.Settings.Repository.Location != repository.Location)
            return [];
        return Of(state, old.Namespace, old.Settings.Repository)
            .Where(known => !known.IsOf(next.Namespace, repository) && known.EarlierPasswords.Length > 0)
            .SelectMany(known => Put(state, known with { PasswordSecret = repository.PasswordSecret }, now));
    }

    /// <summary>Erases the passwords of removed secrets, and limits the records that remain of them.</summary>
    public static ImmutableArray<Change> CleanUp(StateSnapshot state)
    {
        var unused = state.All(StoredKinds.Repositories).Values
            .Where(known => state.In(known.Namespace).SecretNamed(known.PasswordSecret) is null)
            .OrderByDescending(known => known.Meta.UpdatedAt).ToArray();
        return
        [
            .. unused.Take(MaxWithoutSecret).Where(known => known.EarlierPasswords.Length > 0)
                .Select(known => Change.Update(known with { Password = "", EarlierPasswords = [], Error = "" })),
            .. unused.Skip(MaxWithoutSecret).Select(Change.Delete),
        ];
    }

    private static ImmutableArray<string> Limited(IEnumerable<string> passwords) =>
        [.. passwords.Except([""]).Take(MaxEarlierPasswords)];

    private static ImmutableArray<Change> Put(StateSnapshot state, KnownRepository next, DateTimeOffset now)
    {
        if (state.All(StoredKinds.Repositories).GetValueOrDefault(next.Key) is not { } old)
            return [Change.Create(next with { Meta = ObjectMeta.New(now) })];
        return Canonical.Same(old, next with { Meta = old.Meta })
            ? []
            : [Change.Update(next with { Meta = old.Meta.Touched(now) })];
    }
}
