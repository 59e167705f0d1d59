using Orchestrator.Control.Backups;
using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Api.Backups;

/// <summary>The data that a backup request names, with its policy and its runs (backups and restores). Pure.</summary>
/// <param name="name">a volume name, or a name template such as <c>db-{{.Task.Slot}}</c> that covers one volume per
/// replica; empty for the cluster state. A policy's <c>Volume</c> has the same forms</param>
internal sealed class BackupSubject(StateSnapshot state, string ns, string name)
{
    public BackupCatalog Catalog { get; } = new(state);

    public bool IsCluster => name.Length == 0;

    public string Description => BackupCatalog.Describe("", name);

    /// <summary>The policy that covers the subject. For a volume, that may be the policy of a template.</summary>
    public BackupPolicy Policy => Catalog.PolicyOf(ns, name) ?? throw NoPolicyError(name);

    /// <summary>The <c>Volume</c> of the subject's runs. A policy that dumps only one replica of a database records its
    /// runs under its template.</summary>
    public string RunVolume => field ??= Catalog.BackupNameOf(ns, name);

    /// <summary>Null until the repository with the subject's last backup has been checked.</summary>
    public RepositoryCheck? LastCheck => RepositoryChecks.All(state).FirstOrDefault(repository =>
        repository.Backups.Any(run => run.Namespace == Policy.Namespace && Includes(run)))?.LastCheck;

    /// <summary>Oldest first. A template has the runs of all its volumes.</summary>
    public IEnumerable<BackupRun> Runs => Catalog.Runs.SelectMany(runs => runs).Where(Includes)
        .OrderBy(run => run.Meta.CreatedAt);

    public static ApiException NoPolicyError(string volume, string hint = "") => ApiException.Missing(
        $"{BackupCatalog.Describe("", volume)} has no backup policy: give a repository and its password with "
        + $"--repository and --password-secret{hint}");

    private bool Includes(BackupRun run) => run.Volume == RunVolume || SlotTemplates.Matches(name, run.Volume)
        || Catalog.PolicyOf(ns, run.Volume)?.Volume == name; // a kept image volume has the policy of a named one
}
