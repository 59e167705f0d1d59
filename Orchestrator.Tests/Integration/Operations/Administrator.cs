namespace Orchestrator.Tests.Integration.Operations;

/// <summary>Turns operations into commands on one manager. Only the project's host can deploy its files.</summary>
internal sealed class Administrator(Site site, SiteBackups backups, int manager)
{
    private const int InUse = 4;

    private static readonly string[] Services = [Etcd.Service, "blog_db", "blog_wordpress", "blog_proxy"];

    /// <returns>whether the operation succeeded</returns>
    public Task<bool> PerformAsync(Operation operation) => operation.Kind switch
    {
        OperationKind.RedeployBlog => TryAsync(Blog.Deploy, Site.ProjectHost),
        OperationKind.RedeployEtcd => TryAsync(Etcd.Deploy, Site.ProjectHost),
        OperationKind.Update => TryAsync($"swarmnet service update -q --force {operation.Choose(Services)}"),
        OperationKind.Rollback => RollBackAsync(operation.Choose(Services)),
        OperationKind.Scale => TryAsync(
            $"swarmnet service scale -q blog_wordpress={operation.Choose(0, 1, 3)} blog_db={operation.Choose(0, 1)}"
            + " && swarmnet service scale -q blog_wordpress=2 blog_db=1"),
        OperationKind.RotateSecret => TryAsync("date +%N | swarmnet secret update blog_salt -"),
        OperationKind.Drain => DrainAsync(operation.Choose(Site.Hosts), "drain"),
        OperationKind.DrainWithVolumes => DrainAsync(operation.Choose(Site.Hosts[1..]), "drain --move-volumes"),
        OperationKind.Rebalance => TryAsync("swarmnet rebalance"),
        OperationKind.MoveDatabase => MoveAsync(operation, [Blog.Volume, "blog_redo"]),
        OperationKind.MoveMember => MoveAsync(operation, Etcd.Volumes),
        OperationKind.BackUpDatabase => backups.BackUpDatabaseAsync(manager),
        OperationKind.BackUpEtcd => backups.BackUpEtcdAsync(manager),
        OperationKind.RestoreDatabase => backups.RestoreDatabaseAsync(operation.Choose(backups.OfDatabase), manager),
        OperationKind.RemoveInUse => RemoveInUseAsync(operation),
        OperationKind.Prune => PruneAsync($"--filter node=host{operation.Choose(Site.Hosts)}"),
    };

    private async Task<bool> TryAsync(string command, int? host = null) =>
        (await site.RunAsync(command, host ?? manager)).ExitCode == 0;

    private Task<bool> PruneAsync(string node) => TryAsync(
        "swarmnet volume prune -f && swarmnet network prune -f && swarmnet image prune -f"
        + $" && docker container prune -f {node} && docker volume prune -af {node} && docker image prune -af {node}");

    private Task<bool> RollBackAsync(string service) =>
        TryAsync($"swarmnet service update -d --force {service} && swarmnet service rollback -q {service}");

    private async Task<bool> DrainAsync(int host, string verb)
    {
        var drained = await TryAsync($"swarmnet node {verb} host{host}");
        await site.EnsureAsync($"swarmnet node update --availability active host{host}", manager);
        return drained;
    }

    /// <summary>Moves one of the volumes to a host that has none of them.</summary>
    private async Task<bool> MoveAsync(Operation operation, string[] volumes)
    {
        var copies = await site.ReadAsync("swarmnet volume ls --format '{{.Name}} {{.Node}} {{.State}}'", manager);
        var taken = copies.Select(line => line.Split(' '))
            .Where(copy => volumes.Contains(copy[0]) && copy[2] is "in" or "unused")
            .Select(copy => Site.HostOf(copy[1]));
        var target = operation.Choose(Site.Hosts.Except(taken).ToArray());
        return await TryAsync($"swarmnet volume move {operation.Choose(volumes)} host{target}");
    }

    private async Task<bool> RemoveInUseAsync(Operation operation)
    {
        string[] removals =
        [
            $"volume rm {operation.Choose(Etcd.Volumes)}", $"volume rm {operation.Choose(Blog.Volume, "blog_redo")}",
            $"secret rm {operation.Choose("blog_salt", "blog_password", "restic")}", "config rm blog_proxy",
            "network rm blog_default",
        ];
        var refused = true;
        foreach (var removal in removals)
        {
            var result = await site.RunAsync($"swarmnet {removal}", manager);
            if (result.ExitCode == 0)
                throw new AssertionException($"swarmnet {removal} removed an object that is in use");
            refused &= result.ExitCode == InUse;
        }
        return refused;
    }
}
