using System.Text.Json.Nodes;
using Orchestrator.Cli.Commands.Imports.Planning;
using Orchestrator.Cli.Commands.Placements;
using Orchestrator.Cli.Commands.Services;
using Orchestrator.Cli.Commands.Stacks;
using Orchestrator.Cli.Commands.Volumes;
using Orchestrator.Cli.Convergence;
using Orchestrator.Cli.Specs;

namespace Orchestrator.Cli.Commands.Imports;

/// <summary>Carries out a <see cref="CutoverPlan"/>. Each step is complete for all services before the next one.
/// </summary>
internal sealed class StackCutover(ImportRun import, NewCluster cluster, CutoverPlan plan)
{
    private Invocation Run => import.Run;

    public async Task RunAsync(CancellationToken ct)
    {
        // A credential helper may fail or ask for a passphrase, so it runs before the downtime.
        var credentials = new Dictionary<string, string?>(StringComparer.Ordinal);
        foreach (var move in plan.Services)
            credentials[move.Old.Name] = Run.IsOn(ImageFlags.WithAuth)
                ? await ImageChoice.CredentialsAsync(Run, move.Spec.TaskTemplate!.ContainerSpec!.Image, ct)
                : null;
        await import.GuardAsync(plan.Units, async () =>
        {
            await StopAsync(ct);
            foreach (var (name, node, host) in plan.Bindings)
            {
                import.Log($"Binding volume {name} to node {host}");
                await Run.Api.ResetVolumeAsync(name, node, copy: name, ct);
            }
            await MarkAsync(CutoverPhase.Switching, ct);
            foreach (var move in plan.Services.Where(move => cluster.Service(move.Old.Name) is null))
            {
                import.Log($"Creating service {move.Old.Name}");
                await ServiceUpdateCalls.CreateAsync(
                    Run, ManagerCheck.WithIds(move.Spec, cluster), credentials[move.Old.Name], ct);
            }
            await WatchAsync(ct);
            await MarkAsync(CutoverPhase.Moved, ct);
        });
    }

    private async Task StopAsync(CancellationToken ct)
    {
        foreach (var move in plan.Services.Where(move => !move.Old.IsHandedOver))
        {
            import.Log($"Stopping Swarm service {move.Old.Name}");
            await import.Old.ChangeServiceAsync(move.Old.Id, spec =>
                JsonNode.DeepEquals(CutoverRecord.Of(spec)?.Restore(spec) ?? spec, move.Old.Original)
                    ? move.Record.Constrain(spec, [CutoverRecord.Hold])
                    : throw new CliException(ExitCode.Conflict, $"Swarm service {move.Old.Name} has just been changed"),
                ct);
        }
        await import.WaitAsync("Swarm's containers to end", async token =>
        {
            // Tasks first: a container cannot start after its task has ended.
            var old = await import.Old.ReadTasksAsync(token);
            return plan.OldLeftovers(old, (await Run.Api.ReadClusterTasksAsync(token)).Engines).Select(one => one.Text);
        }, ct);
        await import.Old.PauseOnlyAsync([], ct);
    }

    /// <summary>Also makes the previous spec a stopped one, so that <c>docker service rollback</c> starts nothing.
    /// </summary>
    private async Task MarkAsync(CutoverPhase phase, CancellationToken ct)
    {
        foreach (var move in plan.Services)
            await import.Old.ChangeServiceAsync(move.Old.Id, spec =>
                CutoverRecord.Of(spec) is { Phase: not CutoverPhase.Returning }
                    ? (move.Record with { Phase = phase }).Store(spec)
                    : throw new CliException(
                        ExitCode.Conflict, $"another command has started Swarm service {move.Old.Name} again"),
                ct);
    }

    /// <summary>A service that did not run in Swarm is not expected to run now.</summary>
    private async Task WatchAsync(CancellationToken ct)
    {
        var running = plan.Services.Where(move => move.Record.Running > 0).Select(move => move.Old).ToList();
        foreach (var stack in running.GroupBy(service => StackNames.Of(service.Spec.Labels)))
            if (stack.Key is { } name)
                await new StackWatcher(Run, name, StackNames.Filter(name)).WatchAsync(
                    stack.Select(service => service.Name), ImmutableHashSet<string>.Empty,
                    ProgressPrinter.For(Run.Context), import.Timeout, ct);
            else
                foreach (var service in stack)
                    await new ConvergenceWatcher(Run, ProgressPrinter.For(Run.Context))
                        .WatchAsync(service.Name, isRollback: false, import.Timeout, ct);
        ct.ThrowIfCancellationRequested();
        // Engines sometimes keep a port of the routing mesh after its service has stopped.
        var publishing = running.FindAll(service => service.Spec.EndpointSpec?.Ports is [_, ..]);
        if (publishing.Count > 0)
            await import.WaitAsync("the published ports", async token =>
            {
                var closed = new List<string>();
                foreach (var service in publishing)
                    closed.AddRange(((await Run.Api.ExplainServiceAsync(service.Name, token)).Closed ?? [])
                        .Select(port => $"{service.Name} is not published on {port.Name}: {port.Why}"));
                return closed;
            }, ct);
    }
}
