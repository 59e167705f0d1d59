using System.CommandLine;
using Orchestrator.Client.Commands.Imports.Planning;
using Orchestrator.Client.Specs;

namespace Orchestrator.Client.Commands.Imports;

/// <summary><c>swarmnet import</c>, which moves stacks from Docker Swarm (<c>Old</c>) to this cluster (<c>New</c>).
/// A service outside a stack is treated like a stack of its own; <c>Units</c> lists both. Planning yields notes,
/// warnings and blockers. Blockers and unaccepted warnings are the "open points" that stop the command.</summary>
internal static class ImportCommands
{
    private const string All = "--all";

    public static CommandEntry Entry => new("import", "Move stacks from Docker Swarm", CommandTopic.Cluster)
    {
        Children =
        [
            new("swarm", "Show the plan for importing a swarm") { Build = BuildPlan },
            new("prepare", "Copy node labels, networks, configs and secrets") { Build = BuildPrepare },
            new("cutover", "Stop stacks in Swarm and start them here") { Build = BuildCutover },
            new("rollback", "Return stacks to Swarm") { Build = BuildRollback },
        ],
    };

    private static Option Accept => Flag.List(
        ImportRun.AcceptFlag, "Continue despite these kinds of warnings, which the plan names", "kinds");

    private static Option AssumeDown => Flag.List(
        ImportRun.AssumeDownFlag, "Treat this unreachable node as powered off, so that its tasks have ended", "node");

    private static Option VolumeChoice => Flag.List(
        ImportRun.VolumeFlag, "Choose the copy of a volume that no running task uses, NAME=NODE", "copy");

    private static Option Timeout =>
        Flag.Text("--timeout", "Maximum time for each wait; exits with code 6 on timeout (default 5m)", "duration");

    private static CliCommand BuildPlan() => CommandForStacks(
        "import swarm", "Read a running Docker swarm, and show what an import would create and what it cannot carry "
        + "over. Nothing is changed.", PlanAsync, [VolumeChoice, AssumeDown],
        "swarmnet import swarm --from unix:///var/run/docker.sock",
        "swarmnet import swarm --from ssh://root@manager1 shop");

    private static CliCommand BuildPrepare() => CommandForStacks(
        "import prepare", "Copy the node labels, networks, configs and secrets of a Docker swarm, or of some of its "
        + "stacks. No service is stopped or created.", PrepareAsync, [.. SecretSources.Flags, Accept, Timeout],
        "swarmnet import prepare --from unix:///var/run/docker.sock --secrets-dir secrets");

    private static CliCommand BuildCutover() => CommandForStacks(
        "import cutover", "Stop stacks, or services outside stacks, in a Docker swarm, and start them in this cluster "
        + "on the same data. Run it again to finish an interrupted cutover.", CutOverAsync,
        [
            .. SecretSources.Flags, Accept, VolumeChoice, AssumeDown, Timeout,
            Flag.Switch(All, "Cut over everything, one group of linked stacks after the other"),
            ImageFlags.WithAuthFlag(),
        ],
        "swarmnet import cutover --from unix:///var/run/docker.sock --read-secrets busybox shop",
        "swarmnet import cutover --from ssh://root@manager1 --secrets-dir secrets --all");

    private static CliCommand BuildRollback() => CommandForStacks(
        "import rollback", "Remove imported stacks from this cluster, and start them again in the Docker swarm on the "
        + "same data. It also reverses an interrupted cutover.", RollBackAsync,
        [Accept, AssumeDown, Timeout, Flag.Switch(All, "Roll back everything that was cut over")],
        "swarmnet import rollback --from unix:///var/run/docker.sock shop");

    /// <param name="run">gets the connection to both systems, and their current state</param>
    private static CliCommand CommandForStacks(
        string path, string summary, Func<ImportRun, ImportState, CancellationToken, Task> run, Option[] ownFlags,
        params string[] examples)
    {
        Option[] flags = [.. ImportRun.ConnectionFlags, .. ownFlags];
        var usage = ArgumentSyntax.AtLeast(0, "[STACK...]");
        return new(path, summary, RunAsync) { Examples = examples, Usage = usage, Flags = flags };

        async Task RunAsync(Invocation cli, CancellationToken ct)
        {
            var hasNames = cli.Arguments.Count > 0;
            if (flags.Any(flag => flag.Name == All) && cli.IsOn(All) == hasNames)
                throw CliException.Usage($"name the stacks, or use {All}, but not both");
            using var import = new ImportRun(cli, flags);
            var state = await import.ReadAsync(ct);
            if (run != PlanAsync) // before any change to the old swarm
                await cli.Api.RequireWritableAsync(ct);
            await run(import, state, ct);
        }
    }

    private static async Task PlanAsync(ImportRun import, ImportState state, CancellationToken ct)
    {
        var objects = new ObjectPlan(state, NamedStacks(import));
        var plans = CutoverPlan.For(state, NamedStacks(import) ?? state.Units);
        foreach (var plan in plans) // a dry run on the managers; it skips placement while node labels are missing
            await ManagerCheck.RunAsync(import.Cli, state.New, plan, checksPlacement: objects.Labels.Count == 0, ct);
        PlanText.Write(import.Cli.Out, state, objects, plans, NamedStacks(import) ?? state.Units);
    }

    private static Task PrepareAsync(ImportRun import, ImportState state, CancellationToken ct) =>
        ObjectImport.RunAsync(
            import, state, new ObjectPlan(state, NamedStacks(import)), CutoverPlan.GlobalFindings(state), ct);

    private static async Task CutOverAsync(ImportRun import, ImportState state, CancellationToken ct)
    {
        var stacks = NamedStacks(import) ?? [.. state.Units];
        foreach (var stack in stacks.Where(state.IsMoved))
            import.Log($"{stack} is already in swarmnet.");
        var plans = CutoverPlan.For(state, stacks);
        var objects = new ObjectPlan(state, NamedStacks(import));
        // A resumed cutover has already accepted its warnings, so only blockers can stop it.
        if (plans.All(plan => plan.IsInProgress))
            objects.Findings.RemoveAll(finding => !finding.Blocks);
        List<ImportFinding> findings =
        [
            .. CutoverPlan.GlobalFindings(state), .. plans.SelectMany(FindingsToCheck),
            .. await ManagerCheck.ClosedPortsAsync(import.Cli, state, stacks, ct),
        ];
        await ObjectImport.RunAsync(import, state, objects, findings, ct);
        var withObjects = (await import.ReadAsync(ct)).New;
        foreach (var plan in plans) // a dry run on the managers validates and schedules each service
            await ManagerCheck.RunAsync(import.Cli, withObjects, plan, checksPlacement: true, ct);
        import.RequireAccepted(
            plans.SelectMany(FindingsToCheck), "the cutover has open points, so no service was stopped");
        foreach (var plan in plans)
            await ReplanAndCutOverAsync(import, plan.Units, ct);
    }

    /// <summary>Plans the units again, because tasks may have moved while the earlier groups were cut over.</summary>
    private static async Task ReplanAndCutOverAsync(ImportRun import, IEnumerable<string> units, CancellationToken ct)
    {
        var state = await import.ReadAsync(ct);
        foreach (var plan in CutoverPlan.For(state, units).Where(plan => plan.Services.Count > 0))
        {
            import.RequireAccepted(FindingsToCheck(plan), $"{plan.Title} has open points, so it was not stopped");
            await new StackCutover(import, state.New, plan).RunAsync(ct);
            import.Log($"Now in swarmnet: {plan.Title}");
            import.Cli.Error.WriteLine(
                $"To return to Swarm: swarmnet import rollback {import.SourceArguments} "
                + string.Join(' ', plan.Units));
        }
    }

    private static IEnumerable<ImportFinding> FindingsToCheck(CutoverPlan plan) =>
        plan.Findings.Where(finding => finding.Blocks || !plan.IsInProgress);

    private static async Task RollBackAsync(ImportRun import, ImportState state, CancellationToken ct)
    {
        await import.SwarmApi.RemoveSecretReadersAsync(ct); // temporary services that an import may have left behind
        var plan = new SwarmRollbackPlan(state, NamedStacks(import) ?? [.. state.Units]);
        // Once swarmnet's services are gone, a warning would only prolong the downtime.
        import.RequireAccepted(
            plan.Findings.Where(finding => finding.Blocks || plan.ServicesToRemove.Count > 0),
            "the rollback has open points, so nothing was changed");
        foreach (var stack in import.Cli.Arguments.Except(plan.Units))
            import.Log($"{stack} is not cut over.");
        if (plan.Services.Count == 0)
            return;
        foreach (var note in plan.Findings.Where(finding => finding.Risk is null)) // only a warning has a Risk
            import.Cli.Error.WriteLine(note);
        await new SwarmRollback(import, state.Old, plan).RunAsync(ct);
        import.Log($"Back in Swarm: {string.Join(", ", plan.Units)}");
    }

    private static IReadOnlyList<string>? NamedStacks(ImportRun import) =>
        import.Cli.Arguments.Count > 0 ? import.Cli.Arguments : null;
}
