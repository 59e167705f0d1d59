using Orchestrator.Contracts;
using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Volumes;

namespace Orchestrator.Manager.Api.Backups;

/// <summary>
/// Validates a request to restore a dump into a service that replicates its data, such as a database cluster. Each
/// replica is a member with its own volume, and a slot template names all these volumes.
/// </summary>
internal static class MemberRestores
{
    /// <param name="run">the run for the volume name in the request</param>
    /// <returns>the run of the slot template; null if the request is for one volume</returns>
    public static BackupRun? Of(ManagerContext manager, StateSnapshot state, BackupRun run, VolumeRestoreDto dto)
    {
        var (catalog, ns) = (new BackupCatalog(state), run.Namespace);
        var template = catalog.SavedAs(ns, run.Volume);
        var namesMember = template != run.Volume;
        var hasCommand = !run.Settings.Command.IsEmpty;
        if (!BackupPolicy.IsTemplate(template) || (namesMember && dto is { From: not null, Command: null or [] }))
            return null;
        var namesDump = hasCommand && (dto.From is not null || dto.Repository is not null);
        if (!namesDump && catalog.PolicyOf(ns, template) is not { Settings.DumpsOneMember: true })
            throw ApiException.Bad(VolumeView.TemplateProblem(state, ns, template));
        if (namesMember && dto.Command is null or [])
            throw WholeServiceRefusal(ns, template, run.Volume);
        if (!hasCommand)
            throw ApiException.Bad($"the backups of {template} are dumps: give the command that reads one (--command)");
        ClusterLevel.Require(manager, Formats.DataSafety, "restores into a slot template");
        var existing = catalog.Runs[BackupPolicy.KeyOf(ns, template)];
        if (existing.Any(other => other is { IsRestore: true, IsOver: false }))
            throw ApiException.Conflict($"volume {template} is already being restored", ErrorCodes.InUse);
        run = run with
        {
            Volume = template, Source = dto.From is null ? template : run.Source,
            Member = new() { Volume = namesMember ? run.Volume : "" },
            NodeId = dto.Node is { Length: > 0 } node ? Lookups.Node(state, node).Id : null,
        };
        var assigned = new MemberRun(state, run).Assign();
        var copy = new MemberRun(state, assigned).RequireCopy();
        if (namesMember && copy.PlainName != run.Member.Volume)
            throw WholeServiceRefusal(ns, template, run.Member.Volume);
        CommandTargets.Find(state, run, copy);
        return run;
    }

    /// <summary>A user who names one member may not expect the others to lose their newer data.</summary>
    private static ApiException WholeServiceRefusal(string ns, string template, string member) =>
        ApiException.Conflict($"volume {member} is a replica, and a dump replaces the data of all members. To do that: "
            + $"swarmnet volume restore {BackupCatalog.Arguments(ns, template)}; to let only this member copy the "
            + $"data from the others: swarmnet volume reset {BackupCatalog.Arguments(ns, member)}");
}
