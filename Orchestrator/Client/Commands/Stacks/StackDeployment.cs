using Orchestrator.Client.Commands.Gateway;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Convergence;
using Orchestrator.Client.ProjectPaths;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Sends the document of <c>stack deploy</c> or <c>stack diff</c>, prints the plan, and waits for it.
/// </summary>
internal sealed class StackDeployment(Invocation cli, bool isDryRun)
{
    private readonly DeployRetrier _retrier = new(cli, isDryRun ? null : ConvergenceOptions.Timeout(cli));
    private readonly bool _isJson = cli.Choice("--format", "table", "json") == "json";
    private string _outcome = StackWatcher.Unfinished;

    public string Stack => StackNames.Check(cli.Arguments[0]);

    public bool IsDryRun => isDryRun;

    public ComposeHint Hint { get; } = new();

    /// <summary>Standard output, unless that is reserved for JSON.</summary>
    private TextWriter Text => _isJson ? TextWriter.Null : cli.Out;

    /// <summary>The invocation for one namespace of a plan.</summary>
    public static Invocation In(Invocation cli, DesiredStackDto document, string ns) =>
        document.Namespaces.Any(other => other.Name == ns) ? cli.In(ns) : cli;

    /// <summary>Stores the deployment, unless the command is a dry run or only asks for a preview.</summary>
    /// <param name="sender">see <see cref="DeploymentClient.SendAsync"/></param>
    public Task<StackPlanDto> SendAsync(
        Invocation sender, DesiredStackDto document, CancellationToken ct, bool isPreview = false)
    {
        var flagged = document with
        {
            Prune = cli.IsOn(StackDeploy.Prune),
            ImagesFrom = cli.Text(StackDeploy.ImagesFrom),
            Placement = isDryRun && !isPreview,
            ShowValues = cli.IsOn(SpecChanges.ShowValues),
            Plan = cli.Context.ExpectedPlan,
        };
        return isDryRun ? SendOnceAsync() : _retrier.SendAsync(SendOnceAsync, ct);

        Task<StackPlanDto> SendOnceAsync() =>
            DeploymentClient.SendAsync(sender, Stack, flagged, isSubmission: !isDryRun && !isPreview, ct);
    }

    /// <returns>the exit code</returns>
    public async Task<int> FinishAsync(DesiredStackDto document, StackPlanDto plan, CancellationToken ct)
    {
        var json = _isJson ? new PlanJson(Stack, plan) : null;
        foreach (var change in plan.Namespaces.SelectMany(ns => ns.Changes))
            change.Warnings = Hint.Take(change);
        if (isDryRun)
        {
            cli.Context.OnPlanned(plan.Id);
            if (json is not null)
                cli.Out.WriteLine(json.OfPreview());
            return StackDiff.Write(cli, plan, ns => In(cli, document, ns.Name), Text);
        }
        CliException? error = null;
        try
        {
            return await ReportAsync(document, plan, ct);
        }
        catch (CliException e)
        {
            error = e;
            throw;
        }
        finally
        {
            if (json is not null)
                cli.Out.WriteLine(json.OfDeployment(_outcome, error));
        }
    }

    private async Task<int> ReportAsync(DesiredStackDto document, StackPlanDto plan, CancellationToken ct)
    {
        var outputs = plan.Namespaces.Select(ns => new DeploymentOutput(In(cli, document, ns.Name), ns)).ToList();
        outputs.ForEach(output => output.WriteNamespace(Text));
        outputs.ForEach(output => output.Write(Text, hasHeading: outputs.Count > 1, waits: !cli.IsOn("--detach")));
        if (!plan.Namespaces.Any(ns => ns.HasChanges() || ns.Changes.Any(one => one.Action == StackChangeDto.Refresh)))
            cli.Error.WriteLine(plan.Namespaces.Any(ns => ns.Kept.Count > 0) ? "Nothing was changed."
                : document.Only is null ? "The stack is up to date." : "The services are up to date.");
        await cli.Out.FlushAsync(ct);
        foreach (var ns in document.Namespaces.Where(ns => ns is { Name: not null, Services.Count: > 0 }))
            cli.Error.WriteLine(cli.In(ns.Name!).Hints.Apply( // adds the global flags to the suggested command
                $"The stack has services in namespace {ns.Name}. Add -n {ns.Name} to commands for them: "
                + $"swarmnet stack ps {Stack}"));
        return await WaitAsync(document, plan, outputs, ct);
    }

    private async Task<int> WaitAsync(
        DesiredStackDto document, StackPlanDto plan, List<DeploymentOutput> outputs, CancellationToken ct)
    {
        var start = cli.Context.Clock.GetTimestamp();
        List<string> outcomes = [];
        foreach (var (desired, ns) in document.Namespaces.Zip(plan.Namespaces))
        {
            var services =
                ns.Changes.Where(one => one is { Kind: StackChangeDto.Service, Action: not StackChangeDto.Remove })
                .ToDictionary(change => change.Name, change => change.Action);
            if (services.Count == 0 && ns.Revision is null)
                continue;
            // The namespaces converge at the same time, and share the timeout.
            var elapsed = TimeSpan.FromSeconds((long)cli.Context.Clock.GetElapsedTime(start).TotalSeconds);
            var timeLeft = _retrier.TimeLeft < elapsed ? TimeSpan.Zero : _retrier.TimeLeft - elapsed;
            var (target, waits) = (In(cli, document, ns.Name), !cli.IsOn("--detach"));
            var watcher = new StackWatcher(target, Stack) { IsDeployment = true, Revision = ns.Revision, Hint = Hint };
            var specs = desired.Services.Where(service => services.ContainsKey(service.Spec.Name!)).ToList();
            try
            {
                var unchanged = services.Keys.Where(name => services[name] == StackChangeDto.None).ToHashSet();
                var printer = cli.IsOn("--quiet") ? null : ProgressPrinter.For(cli.Context);
                if (waits && await watcher.WatchAsync(services.Keys, unchanged, printer, timeLeft, ct)
                    is not ExitCode.Ok and var exitCode)
                    return exitCode;
                if (ns.AwaitsAccessRules)
                    await AccessRuleWait.ForStackAsync(target, Stack, ct);
                if (waits)
                    await UploadNotices.ReportAsync(target, specs.Select(one => one.Spec), document, ns.Revision, ct);
                await ServiceUrls.ReportAsync(target, specs.Select(one => one.Spec), service: null, ct);
            }
            catch (CliException e)
            {
                _outcome = watcher.Outcome switch
                {
                    DeploymentStatusDto.Superseded or DeploymentStatusDto.Failed => watcher.Outcome,
                    // The services are ready, but their project files are missing.
                    not StackWatcher.Unfinished when e.ExitCode == ExitCode.NotConverged => DeploymentStatusDto.Failed,
                    _ => StackWatcher.Unfinished,
                };
                if (target == cli)
                    throw;
                throw target.Hints.Apply(e); // adds the namespace flag to the commands that the error suggests
            }
            Hint.ReportFinished(
                cli, specs.Where(one => one.MayFinish && services[one.Spec.Name!] == StackChangeDto.Create));
            outcomes.Add(watcher.Outcome);
        }
        if (!outcomes.Contains(DeploymentStatusDto.Paused))
            outputs.ForEach(output => output.WritePruned(Text));
        _outcome = outcomes.Find(outcome => outcome != DeploymentStatusDto.Succeeded) ?? DeploymentStatusDto.Succeeded;
        return ExitCode.Ok;
    }
}
