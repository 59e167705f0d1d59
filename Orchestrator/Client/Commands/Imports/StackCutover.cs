using Orchestrator.Client.Commands.Imports.Planning;
using Orchestrator.Client.Commands.Scheduling;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Commands.Tasks;
using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Client.Convergence;
using Orchestrator.Client.Specs;

namespace Orchestrator.Client.Commands.Imports;

/// <summary>Moves services from Docker Swarm to swarmnet. Each step covers all services before the next begins. The
/// command locks each Swarm service (<c>move.Old</c>) through a label; see <see cref="CutoverLock"/>.</summary>
internal sealed class StackCutover(ImportRun import, NewCluster cluster, CutoverPlan plan)
{
    private Invocation Cli => import.Cli;

    public async Task RunAsync(CancellationToken ct)
    {
        // A credential helper may fail or ask for a passphrase, so it runs before the downtime.
        var credentials = new Dictionary<string, string?>(StringComparer.Ordinal);
        foreach (var move in plan.Services)
            credentials[move.Old.Name] = Cli.IsOn(ImageFlags.WithAuth)
                ? await ImagePinning.CredentialsAsync(Cli, move.Spec.TaskTemplate!.ContainerSpec!.Image, ct)
                : null;
        await import.RunWithRecoveryAdviceAsync(plan.Units, async () => // a unit is a stack, or a single service
        {
            await StopAsync(ct);
            foreach (var (name, node, host) in plan.Bindings)
            {
                import.Log($"Binding volume {name} to node {host}");
                await Cli.Api.ResetVolumeAsync(name, node, copy: name, ct); // adopts the node's existing Docker volume
            }
            await StorePhaseAsync(CutoverPhase.Switching, ct);
            foreach (var move in plan.Services.Where(move => cluster.Service(move.Old.Name) is null))
                await CreateAsync(move, credentials[move.Old.Name], ct);
            await WaitForConvergenceAsync(ct);
            await StorePhaseAsync(CutoverPhase.Moved, ct);
        });
    }

    private async Task StopAsync(CancellationToken ct)
    {
        foreach (var move in plan.Services)
        {
            if (!move.Old.HasLeftSwarm)
                import.Log($"Stopping Swarm service {move.Old.Name}");
            // Locks the service, and adds a constraint that no node meets, so that Swarm stops the tasks.
            await import.SwarmApi.LockAsync(
                move.Old, spec => move.Record.Constrain(spec, [CutoverRecord.StopConstraint]), ct);
        }
        await import.WaitAsync("Swarm's containers to end", async token =>
        {
            await import.SwarmApi.RequireLocksAsync(plan.Services.Select(move => move.Old), token);
            // Reads the tasks before the containers: a container cannot start after its task has ended.
            var swarmTasks = await import.SwarmApi.ReadTasksAsync(token);
            var containers = (await Cli.Api.ReadClusterTasksAsync(token)).Engines;
            return plan.LingeringTasks(swarmTasks, containers).Select(task => task.Text);
        }, ct);
        // A rollback pauses Swarm nodes while it places replicas that have their own data, and may have been
        // interrupted. If no service here has such data, the nodes may be paused for another stack, and stay paused.
        if (plan.Services.Exists(move => TaskStorage.Of(move.Old, cluster).Any(storage => storage.IsPerSlot)))
            await import.SwarmApi.ResumeNodesAsync(ct);
    }

    /// <summary>Checks the lock before and after the creation. A concurrent rollback takes the lock before it lists
    /// swarmnet's services, so either it finds the new service, or the second check fails.</summary>
    private async Task CreateAsync(ServiceMove move, string? credentials, CancellationToken ct)
    {
        import.Log($"Creating service {move.Old.Name}");
        await BindPathsAsync(move, ct);
        await import.SwarmApi.RequireLocksAsync([move.Old], ct);
        var id = await ServiceUpdateCalls.CreateAsync(Cli, ManagerCheck.WithIds(move.Spec, cluster), credentials, ct);
        if (await import.SwarmApi.HoldsLockAsync(move.Old, CancellationToken.None))
            return;
        import.Log($"Removing service {move.Old.Name} from swarmnet");
        await Cli.Api.RemoveServiceAsync(id, CancellationToken.None);
        throw CutoverLock.LockLost(move.Old);
    }

    /// <summary>Pins host paths to the node with their data. Unlike a constraint, this survives a deployment.</summary>
    private async Task BindPathsAsync(ServiceMove move, CancellationToken ct)
    {
        // The request maps each path to its form relative to a project folder, which an import does not have.
        var paths = TaskStorage.Of(move.Old, cluster).Where(storage => storage.Kind == StorageKind.HostPath)
            .Select(storage => storage.Mount.VolumeOptions?.DriverConfig?.Options?.GetValueOrDefault("device")
                ?? storage.Mount.Source)
            .OfType<string>().Where(path => path.StartsWith('/')).Distinct().ToDictionary(path => path, _ => "");
        if (paths.Count == 0 || move.DataHosts is not [var host])
            return;
        try
        {
            await Cli.Api.BindPathsAsync(
                new() { Services = [ManagerCheck.WithIds(move.Spec, cluster)], Paths = paths, Hostname = host }, ct);
        }
        catch (CliException e)
        {
            import.Log($"Warning: keep the constraint for node {host} in the file of {move.Old.Name}: {e.Message}");
        }
    }

    /// <summary>Also overwrites Swarm's PreviousSpec, so that <c>docker service rollback</c> starts nothing.</summary>
    private async Task StorePhaseAsync(CutoverPhase phase, CancellationToken ct)
    {
        foreach (var move in plan.Services)
            await import.SwarmApi.ChangeLockedAsync(move.Old, (move.Record with { Phase = phase }).Store, ct);
    }

    /// <summary>Waits until the services that ran in Swarm have converged and published their ports.</summary>
    private async Task WaitForConvergenceAsync(CancellationToken ct)
    {
        var running = plan.Services.Where(move => move.Record.Running > 0).Select(move => move.Old).ToList();
        // A global service without tasks counts as converged. These had tasks in Swarm, so wait until they get one.
        if (running.FindAll(service => service.IsGlobal) is [_, ..] global)
            await WaitForTasksAsync(global, ct);
        foreach (var stack in running.GroupBy(service => StackNames.Of(service.Spec.Labels)))
            if (stack.Key is { } name)
                await new StackWatcher(Cli, name).WatchAsync(
                    stack.Select(service => service.Name), ImmutableHashSet<string>.Empty,
                    ProgressPrinter.For(Cli.Context), import.Timeout, ct);
            else
                foreach (var service in stack)
                    await new ConvergenceWatcher(Cli, ProgressPrinter.For(Cli.Context))
                        .WatchAsync(service.Name, isRollback: false, import.Timeout, ct);
        ct.ThrowIfCancellationRequested();
        // Engines sometimes keep a port of the routing mesh after its service has stopped.
        if (running.FindAll(service => service.Spec.EndpointSpec?.Ports is [_, ..]) is [_, ..] publishing)
            await WaitForPortsAsync(publishing, ct);
    }

    private Task WaitForTasksAsync(List<OldService> services, CancellationToken ct) =>
        import.WaitAsync("the tasks of global services", async token =>
        {
            var missing = new List<string>();
            foreach (var service in services)
                if (await Cli.Api.ListTasksAsync([new("service", service.Name)], token) is [])
                    missing.Add($"{service.Name} has no task: see swarmnet explain service {service.Name}");
            return missing;
        }, ct);

    private Task WaitForPortsAsync(List<OldService> services, CancellationToken ct) =>
        import.WaitAsync("the published ports", async token =>
        {
            var closed = new List<string>();
            foreach (var service in services)
                closed.AddRange(((await Cli.Api.ExplainServiceAsync(service.Name, token)).Closed ?? [])
                    .Select(port => $"{service.Name} is not published on {port.Name}: {port.Why}"));
            return closed.Count == 0 ? closed : closed.Prepend(
                "If dockerd still holds a port of a stopped Swarm service, restart Docker on that node.");
        }, ct);
}
