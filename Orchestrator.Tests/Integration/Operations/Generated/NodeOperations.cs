namespace Orchestrator.Tests.Integration.Operations.Generated;

/// <summary>What an administrator does to nodes and managers.</summary>
internal static class NodeOperations
{
    public static readonly ImmutableArray<Operation> All =
    [
        new("drain", Subject.Nodes, 4, DrainAsync),
        new("relabel", Subject.Nodes, 2, RelabelAsync),
        new("rebalance", Subject.Nodes, 1, step => step.RunAsync("swarmnet rebalance")),
        new("change-role", Subject.Cluster, 1, ChangeRoleAsync),
        new("rejoin", Subject.Cluster, 1, RejoinAsync),
        new("replace-host", Subject.Cluster, 1, ReplaceAsync),
        new("autolock", Subject.Cluster, 1, AutolockAsync),
        new("rehearse", Subject.Cluster, 1, RehearseAsync),
    ];

    private static async Task DrainAsync(Step step)
    {
        var (host, movesVolumes) = (step.Pick(Hosts.Members), step.OneIn(2));
        // Without its volume, the database cannot run elsewhere.
        var endExcuse = step.World.Visitors.Excuse(movesVolumes ? [] : [Visitors.Database]);
        if (await step.RunCarelesslyAsync($"swarmnet node drain {(movesVolumes ? "--move-volumes " : "")}host{host}")
            && !step.IsDisturbed)
            await step.ExpectAsync("the node runs no task", async () => (await step.Hosts.QueryAsync(
                $"swarmnet node ps host{host} --format '{{{{.CurrentState}}}}' | grep -c ^Running")).Output.Trim() == "0");
        step.AfterRound(async () =>
        {
            await step.Hosts.EnsureAsync($"swarmnet node update --availability active host{host}");
            await World.WaitAsync(90, async () =>
                (await step.World.Visitors.GetFromAllAsync(Visitors.Database, "/ok")).All(page => page.Status == 200));
            endExcuse();
        });
    }

    /// <summary>Moves the label that the service <c>tool</c> requires. Two nodes always have it.</summary>
    private static async Task RelabelAsync(Step step)
    {
        if (await step.RunAsync("for n in 1 2 3; do swarmnet node update --label-add tool=yes host$n || exit; done"))
            await step.RunAsync($"swarmnet node update --label-rm tool host{step.Pick(Hosts.Members)}");
    }

    private static async Task ChangeRoleAsync(Step step)
    {
        string[] commands = ["swarmnet node promote", "swarmnet node demote"];
        var host = step.Pick(Hosts.Members[1..]);
        foreach (var command in step.World.Setup.HasThreeManagers ? Enumerable.Reverse(commands) : commands)
            if (await step.RunAsync($"{command} host{host}"))
                await step.ExpectAsync("the node has that role", () => HasRoleAsync(step, host, command == commands[0]), seconds: 60);
    }

    private static async Task<bool> HasRoleAsync(Step step, int host, bool isManager)
    {
        var nodes = await step.Hosts.ReadAsync("swarmnet node ls --format '{{.Hostname}} {{.Status}} {{.ManagerStatus}}'");
        string[] expected = isManager ? [$"host{host} Ready Reachable", $"host{host} Ready Leader"] : [$"host{host} Ready"];
        return nodes.Intersect(expected).Any();
    }

    private static async Task RejoinAsync(Step step)
    {
        var host = step.Pick(Hosts.Members[1..]);
        await step.Hosts.EnsureAsync($"swarmnet node drain --move-volumes host{host}");
        if (step.World.Setup.HasThreeManagers)
            await step.RunAsync($"swarmnet node demote host{host}");
        await World.WaitAsync(60, () => HasRoleAsync(step, host, isManager: false));
        await RemoveFromPoolAsync(step.World, host);
        await step.Hosts.EnsureAsync("swarmnet leave", host: host);
        await step.Hosts.EnsureAsync($"swarmnet node rm host{host}");
        await JoinAsync(step, host);
    }

    /// <summary>A host dies. If it had the database, the writes since the last backup are lost by design.</summary>
    private static async Task ReplaceAsync(Step step)
    {
        var (world, ledger) = (step.World, step.World.Visitors.Ledger);
        var databaseHost = await world.DatabaseHostAsync();
        var host = databaseHost == Hosts.First ? step.Pick(Hosts.Members[1..]) : databaseHost;
        if (!await DataOperations.BackUpAsync(step))
            return;
        var (backup, acknowledged) = (world.Backups[^1], ledger.Acknowledged);
        if (host == databaseHost)
            ledger.BeginRestore(backup);
        var endExcuse = world.Visitors.Excuse(Visitors.Sites);
        await RemoveFromPoolAsync(world, host);
        await step.Hosts.Lab.Cut(host);
        await Doctor.RequireProblemAsync(world, $"host{host}", () => Task.FromResult(false));
        await step.Hosts.EnsureAsync($"swarmnet node replace --force host{host}");
        if (host == databaseHost)
            ledger.EndRestore(backup, acknowledged);
        await step.Hosts.Lab.Heal(host);
        await JoinAsync(step, host);
        endExcuse();
    }

    private static Task RemoveFromPoolAsync(World world, int host)
    {
        world.Visitors.Pool = [.. Hosts.Members.Where(member => member != host)];
        return Task.Delay(TimeSpan.FromSeconds(1), TimeProvider.System); // a load balancer's deregistration delay
    }

    private static async Task JoinAsync(Step step, int host)
    {
        var visitors = step.World.Visitors;
        await step.Hosts.JoinAsync(host, step.World.Setup.HasThreeManagers);
        await step.Hosts.EnsureAsync($"swarmnet node update --label-add tool=yes host{host}");
        foreach (var site in Visitors.Sites)
            await Site.PollAsync($"{site} at host{host}", () => visitors.GetAsync(host, site, "/ok"), page => page.Status == 200);
        visitors.Pool = Hosts.Members;
    }

    private static async Task AutolockAsync(Step step)
    {
        step.CleanUp("swarmnet update --autolock=false");
        if (!await step.RunAsync("swarmnet update --autolock && swarmnet unlock-key --rotate && swarmnet unlock-key -q >key"))
            return;
        await step.Hosts.Daemon(Hosts.First).TerminateAsync();
        await step.Hosts.Daemon(Hosts.First).StartAgainAsync();
        await step.RunAsync("fails swarmnet node ls && swarmnet unlock <key");
    }

    /// <summary>Restores a backup of the cluster's state on a host that is disconnected from production.</summary>
    private static async Task RehearseAsync(Step step)
    {
        const string List = "swarmnet service ls --format '{{.Name}}'";
        var (lab, daemon) = (step.Hosts.Lab, step.Hosts.Daemon(Hosts.Builder));
        if (!await step.RunAsync($"swarmnet backup -f --passphrase-file password cluster.bak && {List} >services"))
            return;
        await lab.Cut(Hosts.Builder);
        await daemon.StartAgainAsync();
        var restore = $"swarmnet restore --advertise-addr {lab.Address(Hosts.Builder)} --passphrase-file password cluster.bak";
        if (!await step.TryAsync($"{restore} && {List} | diff - services", host: Hosts.Builder))
            step.Report(Property.Durability, "a backup of the cluster does not restore", step.Result.All);
        await step.TryAsync("swarmnet leave --force", host: Hosts.Builder);
        await daemon.TerminateAsync();
        await lab.Heal(Hosts.Builder);
    }
}
