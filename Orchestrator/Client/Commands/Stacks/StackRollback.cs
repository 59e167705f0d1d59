using Orchestrator.Client.Commands.Backups;
using Orchestrator.Client.Commands.ServiceNames;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Convergence;

namespace Orchestrator.Client.Commands.Stacks;

internal static class StackRollback
{
    public static CliCommand Build() => new(
        "stack rollback", "Roll the services, secrets and configs of a stack back to its previous deployment or to an "
        + "earlier one; volumes keep their data.", RunAsync)
    {
        Examples = ["swarmnet stack rollback shop", "swarmnet stack rollback --to 3 shop"],
        Usage = "STACK",
        MinArguments = 1,
        MaxArguments = 1,
        Completes = StackNames.Kind,
        Flags =
        [
            .. ConvergenceOptions.Flags(),
            Flag.Text("--to", "Revision to roll back to; see swarmnet stack history", "revision"),
        ],
    };

    private static async Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        var (stack, timeout) = (run.Arguments[0], ConvergenceOptions.Timeout(run));
        var requested = run.Count("--to");
        var plan = await StackHistory.ReadAsync(run, name => run.Api.PlanStackRollbackAsync(name, requested, ct));
        ServiceUpdateCalls.Warn(run, plan.Warnings);
        var late = await FindLateRemovalsAsync(run, stack, plan, ct);
        LateRemovals.Announce(run, late.Select(change => change.Name));
        if (plan.Changes.Count == 0)
            run.Error.WriteLine($"The stack already matches revision {Invariantly.Text(plan.Revision)}.");
        else
        {
            await run.Api.BeginStackRevisionAsync(stack, plan.Revision, others: [], ct);
            run.Out.WriteLine($"Rolling back stack {stack} to revision {Invariantly.Text(plan.Revision)}");
            await SendAsync(run, stack, plan with { Changes = [.. plan.Changes.Except(late)] }, ct);
        }
        await run.Out.FlushAsync(ct);
        var exitCode = run.IsOn("--detach")
            ? ExitCode.Ok
            : await new StackWatcher(run, stack, StackNames.Filter(stack)).WatchAsync(
                plan.Services, plan.Services.ToHashSet(StringComparer.Ordinal),
                run.IsOn("--quiet") ? null : ProgressPrinter.For(run.Context), timeout, ct);
        if (exitCode != ExitCode.Ok)
            return exitCode;
        await SendAsync(run, stack, plan with { Changes = late }, ct);
        // Until then, repeating the command continues this rollback instead of undoing it.
        await run.Api.FinishStackRevisionAsync(stack, plan.Revision, ct);
        return exitCode;
    }

    private static async Task<List<StackChangeDto>> FindLateRemovalsAsync(
        Invocation run, string stack, StackRollbackDto plan, CancellationToken ct)
    {
        var removals = plan.Changes.Reverse().TakeWhile(change => change.Action == StackChangeDto.Remove)
            .Where(change => change.Kind == StackChangeDto.Service).Reverse().ToList();
        // The plan has no specs, so a service that is created again may need a removed one's DNS name or data.
        if (run.IsOn("--detach") || removals.Count == 0
            || plan.Changes.Any(change => change is { Kind: StackChangeDto.Service, Action: StackChangeDto.Create }))
            return [];
        var restored = plan.Services.ToHashSet(StringComparer.Ordinal);
        var isKept = (await run.Api.ListServicesAsync(StackNames.FilterJson(stack), withStatus: false, ct))
            .ToLookup(service => restored.Contains(service.Spec.Name!));
        var names = LateRemovals.Choose(isKept[false], isKept[true], wanted: []);
        return removals.FindAll(change => names.Contains(change.Name));
    }

    private static async Task SendAsync(Invocation run, string stack, StackRollbackDto plan, CancellationToken ct)
    {
        foreach (var change in plan.Changes)
        {
            var verb = change.Action switch
            {
                StackChangeDto.Create => "Creating",
                StackChangeDto.Remove => "Removing",
                _ => "Updating",
            };
            run.Out.WriteLine($"{verb} {change.Kind.Replace('-', ' ')} {change.Name}");
            await new StackRequest(run, change.Action, change.Name, _ => ApplyAsync(change)).SendAsync(ct);
        }

        async Task ApplyAsync(StackChangeDto change)
        {
            if (change.Action != StackChangeDto.Remove)
                ServiceUpdateCalls.Warn(
                    run, (await run.Api.RestoreStackObjectAsync(stack, plan.Revision, change, ct)).Warnings);
            else if (change.Kind == StackChangeDto.Service)
                await run.Api.RemoveServiceAsync(change.Name, ct);
            else if (change.Kind == StackChangeDto.BackupPolicy)
                await run.Api.RemoveBackupPolicyAsync(change.Name, ct);
            else
                await run.Api.RemoveServiceNameAsync(change.Name, ct);
        }
    }
}
