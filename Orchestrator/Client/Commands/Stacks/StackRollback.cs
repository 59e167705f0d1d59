using Orchestrator.Client.Commands.Gateway;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Convergence;
using Orchestrator.Client.ProjectPaths;

namespace Orchestrator.Client.Commands.Stacks;

internal static class StackRollback
{
    public static CliCommand Build() => new(
        "stack rollback", "Roll the services, secrets and configs of a stack back to its previous deployment or to an "
        + "earlier one; volumes keep their data.", RunAsync)
    {
        Examples = ["swarmnet stack rollback shop", "swarmnet stack rollback --dry-run --to 3 shop"],
        NameArgument = StackNames.Kind, // the only argument is the name of a stack
        Flags =
        [
            .. ConvergenceOptions.Flags(),
            Flag.Text("--to", "Revision to roll back to; see swarmnet stack history", "revision"),
            Flag.Switch("--dry-run", "Show the changes without applying them; exit code 7 if there are changes"),
        ],
    };

    private static async Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        var (stack, timeout) = (cli.Arguments[0], ConvergenceOptions.Timeout(cli));
        var requested = cli.Count("--to");
        var plan = await StackHistory.ReadAsync(cli, name => cli.Api.PlanStackRollbackAsync(name, requested, ct));
        if (cli.IsOn("--dry-run") || cli.IsDryRun)
        {
            cli.Context.OnPlanned(plan.Id);
            cli.Error.WriteLine($"The target is revision {Numbers.Text(plan.Revision)}.");
            return StackDiff.Write(cli, new() { Namespaces = [ChangesOf(plan)] }, _ => cli);
        }
        var retrier = new DeployRetrier(cli, timeout);
        using var api = DeploymentClient.For(cli, plan.Changes.Count);
        // The revision is explicit, so a retry cannot undo the rollback.
        var stored = await retrier.SendAsync(
            () => api.RollBackStackAsync(stack, plan.Revision, cli.Context.LoginName(), cli.Context.ExpectedPlan, ct),
            ct);
        cli.Warn(plan.Warnings);
        if (stored.Changes.Count == 0)
            cli.Error.WriteLine($"The stack already matches revision {Numbers.Text(stored.Revision)}.");
        else
            cli.Out.WriteLine($"Rolling back stack {stack} to revision {Numbers.Text(stored.Revision)}");
        var output = new DeploymentOutput(cli, ChangesOf(stored));
        output.Write(cli.Out, hasHeading: false, waits: !cli.IsOn("--detach"));
        await cli.Out.FlushAsync(ct);
        if (cli.IsOn("--detach"))
            return ExitCode.Ok;
        var exitCode = await new StackWatcher(cli, stack) { Revision = stored.Deployment }.WatchAsync(
            stored.Services, stored.Services.ToHashSet(StringComparer.Ordinal),
            cli.IsOn("--quiet") ? null : ProgressPrinter.For(cli.Context), retrier.TimeLeft, ct);
        if (exitCode != ExitCode.Ok)
            return exitCode;
        await AccessRuleWait.ForStackAsync(cli, stack, ct);
        var uploads = stored.UploadServices();
        await UploadNotices.ReportAsync(cli, uploads, required: stored.Deployment is null ? [.. uploads] : [], ct);
        output.WritePruned(cli.Out);
        return exitCode;
    }

    private static NamespacePlanDto ChangesOf(StackRollbackDto rollback) =>
        new() { Changes = rollback.Changes, OneShots = rollback.OneShots ?? [], Warnings = rollback.Warnings };
}
