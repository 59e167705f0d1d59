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
        NameArgument = StackNames.Kind, // the only argument is the name of a stack
        Flags =
        [
            .. ConvergenceOptions.Flags(),
            Flag.Text("--to", "Revision to roll back to; see swarmnet stack history", "revision"),
        ],
    };

    private static async Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        var (stack, timeout) = (cli.Arguments[0], ConvergenceOptions.Timeout(cli));
        var requested = cli.Count("--to");
        var plan = await StackHistory.ReadAsync(cli, name => cli.Api.PlanStackRollbackAsync(name, requested, ct));
        cli.Warn(plan.Warnings);
        var retrier = new DeployRetrier(cli, timeout);
        if (await retrier.SendAsync(() => TrySubmitAsync(cli, stack, plan, ct), ct) is { } stored)
            return await FollowAsync(cli, stack, stored, retrier.TimeLeft, ct);
        return await RunStepwiseAsync(cli, stack, plan, retrier.TimeLeft, ct);
    }

    /// <summary>Rolls back in one transaction. The revision is explicit, so a retry cannot undo the rollback.</summary>
    /// <returns>null if the rollback exceeds one Raft log entry</returns>
    private static async Task<StackRollbackDto?> TrySubmitAsync(
        Invocation cli, string stack, StackRollbackDto plan, CancellationToken ct)
    {
        using var api = DeploymentBatch.ClientFor(cli, plan.Changes.Count);
        try
        {
            return await api.RollBackStackAsync(stack, plan.Revision, cli.Context.LoginName(), ct);
        }
        catch (CliException e) when (e.Code == ErrorCodes.TooLarge)
        {
            StepwiseDeployment.WarnOfSize(cli);
            return null;
        }
    }

    private static async Task<int> FollowAsync(
        Invocation cli, string stack, StackRollbackDto rollback, TimeSpan? timeout, CancellationToken ct)
    {
        Announce(cli, stack, rollback);
        // The leader defers some removals until the services are ready, so those are printed after the wait.
        var printedLater = rollback.Changes.Where(change => change.Deferred && !cli.IsOn("--detach")).ToList();
        foreach (var change in rollback.Changes.Where(change => !printedLater.Contains(change)))
            cli.Out.WriteLine(LineOf(change));
        cli.Warn(rollback.Warnings);
        StackDeployment.AnnounceDeferred(cli, rollback.Changes.Where(item => item.Deferred).Select(item => item.Name));
        var exitCode = await WaitAsync(cli, stack, rollback, timeout, ct);
        if (exitCode == ExitCode.Ok)
            printedLater.ForEach(change => cli.Out.WriteLine(LineOf(change)));
        return exitCode;
    }

    /// <summary>Sends each change separately, if one log entry is too small.</summary>
    private static async Task<int> RunStepwiseAsync(
        Invocation cli, string stack, StackRollbackDto plan, TimeSpan? timeout, CancellationToken ct)
    {
        var deferred = await FindDeferredAsync(cli, stack, plan, ct);
        DeferredRemovals.Announce(cli, deferred.Select(change => change.Name));
        if (plan.Changes.Count > 0)
            await cli.Api.BeginStackRevisionAsync( // the managers copy the commit of the target
                stack, plan.Revision, others: [], (cli.Context.LoginName(), Commit: null), ct);
        Announce(cli, stack, plan);
        await SendAsync(cli, stack, plan with { Changes = [.. plan.Changes.Except(deferred)] }, ct);
        var exitCode = await WaitAsync(cli, stack, plan, timeout, ct);
        if (exitCode != ExitCode.Ok)
            return exitCode;
        await SendAsync(cli, stack, plan with { Changes = deferred }, ct);
        // Until the revision is finished, repeating the command continues this rollback instead of undoing it.
        await cli.Api.FinishStackRevisionAsync(stack, plan.Revision, ct);
        return exitCode;
    }

    private static void Announce(Invocation cli, string stack, StackRollbackDto plan)
    {
        if (plan.Changes.Count == 0)
            cli.Error.WriteLine($"The stack already matches revision {Numbers.Text(plan.Revision)}.");
        else
            cli.Out.WriteLine($"Rolling back stack {stack} to revision {Numbers.Text(plan.Revision)}");
        OneShotLines.Write(cli, cli.Error, plan.OneShots);
    }

    private static async Task<int> WaitAsync(
        Invocation cli, string stack, StackRollbackDto plan, TimeSpan? timeout, CancellationToken ct)
    {
        await cli.Out.FlushAsync(ct);
        var newRevision = plan.Deployment; // created by the rollback, whereas plan.Revision is the one being restored
        if (cli.IsOn("--detach"))
            return ExitCode.Ok;
        var exitCode = await new StackWatcher(cli, stack) { Revision = newRevision }
            .WatchAsync(
                plan.Services, plan.Services.ToHashSet(StringComparer.Ordinal),
                cli.IsOn("--quiet") ? null : ProgressPrinter.For(cli.Context), timeout, ct);
        if (exitCode == ExitCode.Ok)
            await StackPaths.ReportRestoredUploadsAsync(cli, plan, ct);
        return exitCode;
    }

    private static string LineOf(StackChangeDto change)
    {
        var verb = change.Action switch
        {
            StackChangeDto.Create => "Creating",
            StackChangeDto.Remove => "Removing",
            _ => "Updating",
        };
        return $"{verb} {change.Kind.Replace('-', ' ')} {change.Name}";
    }

    /// <summary>The service removals that must wait for convergence, because old tasks still call them.</summary>
    private static async Task<List<StackChangeDto>> FindDeferredAsync(
        Invocation cli, string stack, StackRollbackDto plan, CancellationToken ct)
    {
        // Only the removals at the end of the plan can be deferred without reordering it.
        var removals = plan.Changes.Reverse().TakeWhile(change => change.Action == StackChangeDto.Remove)
            .Where(change => change.Kind == StackChangeDto.Service).Reverse().ToList();
        // A recreated service may need a removed one's DNS name or data. The plan has no specs to rule that out.
        if (cli.IsOn("--detach") || removals.Count == 0
            || plan.Changes.Any(change => change is { Kind: StackChangeDto.Service, Action: StackChangeDto.Create }))
            return [];
        var services = await cli.Api.ListStackServicesAsync(stack, ct);
        var kept = services.Where(service => plan.Services.Contains(service.Spec.Name)).ToList();
        var names = DeferredRemovals.Choose(removed: services.Except(kept), kept, desired: []);
        return removals.FindAll(change => names.Contains(change.Name));
    }

    private static async Task SendAsync(Invocation cli, string stack, StackRollbackDto plan, CancellationToken ct)
    {
        foreach (var change in plan.Changes)
        {
            cli.Out.WriteLine(LineOf(change));
            await new StackRequest(cli, change.Action, change.Name, _ => ApplyAsync(change)).SendAsync(ct);
        }

        async Task ApplyAsync(StackChangeDto change)
        {
            if (change.Action != StackChangeDto.Remove)
                cli.Warn((await cli.Api.RestoreStackObjectAsync(stack, plan.Revision, change, ct)).Warnings);
            else if (change.Kind == StackChangeDto.Service)
                await cli.Api.RemoveServiceAsync(change.Name, ct);
            else if (change.Kind == StackChangeDto.BackupPolicy)
                await cli.Api.RemoveBackupPolicyAsync(change.Name, ct);
            else // a rollback never removes secrets, configs or networks
                await cli.Api.RemoveServiceNameAsync(change.Name, ct);
        }
    }
}
