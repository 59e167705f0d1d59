namespace Orchestrator.Tests.Integration.Operations.Generated;

/// <summary>What a team does to its stack.</summary>
internal static class DeploymentOperations
{
    public static readonly ImmutableArray<Operation> All =
    [
        new("deploy", Subject.Deployments, 12, step => DeployAsync(step, NextCommit(step))),
        new("deploy-defect", Subject.Deployments, CatalogEntry.Everyday, DeployDefectAsync),
        new("docker-deploy", Subject.Stack, 5, DeployWithDockerAsync) { Applies = setup => setup.SuitsDockerClient },
        new("stack-rollback", Subject.Stack, 4, RollBackAsync),
        new("stack-recreate", Subject.Cluster, 1, RecreateAsync),
        new("maintenance", Subject.Stack, 2, MaintainAsync),
        new("rotate-file", Subject.Stack, 2, RotateFileAsync),
    ];

    public static string CommandFor(Project project, int timeout = 100) =>
        $"swarmnet stack deploy -q --prune --timeout {timeout}s{(project.Setup.Builds ? " --build" : "")} "
        + $"-c {project.ComposeFile} shop";

    private static Project NextCommit(Step step, Defect defect = Defect.None)
    {
        var project = step.World.Project.Edit(step.World.NextNumber(), step.Random) with { Defect = defect };
        project.CheckOut(step.Hosts.Folder);
        step.World.Transcript.Add($"commit {project}");
        return project;
    }

    /// <returns>the version that served until now, if known</returns>
    private static ImmutableHashSet<int> BeginChange(World world)
    {
        world.RollbackTargets = [];
        return world.Versions.TryRemove(Visitors.Shop, out var version) ? [version] : [];
    }

    private static async Task DeployAsync(Step step, Project project)
    {
        var world = step.World;
        var previous = BeginChange(world);
        var succeeded = await step.RunCarelesslyAsync(CommandFor(project), Actor.Pipeline);
        world.Project = project;
        if (succeeded && !step.IsDisturbed)
        {
            await step.ExpectVersionAsync(Visitors.Shop, project.Version);
            // A repeated command may have recorded a second revision of the same version.
            world.RollbackTargets = previous.IsEmpty ? [] : previous.Add(project.Version);
            return;
        }
        if (succeeded) // another deployment may have replaced it since
            await step.ExpectAsync(
                "visitors get the version", () => Task.FromResult(world.Visitors.HaveSeen(project.Version)));
        step.AfterRound(() => RedeployAsync(step));
    }

    /// <summary>Returns to a known state by deploying the last good commit.</summary>
    private static async Task RedeployAsync(Step step)
    {
        var (world, project) = (step.World, step.World.Project);
        await step.Hosts.EnsureAsync(CommandFor(project), Actor.Pipeline);
        (world.Versions[Visitors.Shop], world.RollbackTargets) = (project.Version, []);
    }

    private static async Task DeployDefectAsync(Step step)
    {
        var world = step.World;
        var defect = step.Pick(
            Defect.Crash, Defect.Crash, Defect.Hang, Defect.WorkerCrash, world.Setup.Builds ? Defect.Build : Defect.Typo);
        var project = NextCommit(step, defect);
        var previous = BeginChange(world);
        var watchesWorker = defect == Defect.WorkerCrash && !step.IsDisturbed;
        var oldTasks = watchesWorker ? await step.Hosts.ReadAsync("swarmnet service ps -q shop_worker") : [];
        var command = step.TryAsync(CommandFor(project, defect == Defect.Hang ? 25 : 60), Actor.Pipeline);
        var crashedInTime = watchesWorker && await FailsDuringDeploymentAsync(step, oldTasks, command);
        var succeeded = await command;
        // A crash may also come just after the deployment has ended, so it counts only with proof that it was known.
        var knewOfCrash = crashedInTime
            || world.VersionsThatReported("start").Count(version => version == project.Version) > 1
            || step.Result.All.Split('\n').Any(line => line.Contains("shop_worker", StringComparison.Ordinal)
                && line.Contains("non-zero exit (1)", StringComparison.Ordinal));
        if (succeeded && (defect != Defect.WorkerCrash || knewOfCrash))
            step.Report(Property.ExitCode, "exit code 0 for a version that does not work", $"{defect}");
        var recovery = step.Random.Next(3);
        step.AfterRound(async () =>
        {
            var service = defect == Defect.WorkerCrash ? "shop_worker" : "shop_web";
            // A version that hangs is still being deployed, as the command has said, while the old one serves.
            if (recovery == 0 && defect != Defect.Hang)
                await Doctor.RepairAsync(world, service, () => HasGoodSpecAsync(step, service));
            var isApplied = defect is not (Defect.Build or Defect.Typo) && !await HasGoodSpecAsync(step, service);
            if (recovery == 1 && isApplied && !step.IsDisturbed && !previous.IsEmpty
                && await step.RunAsync("swarmnet stack rollback -q --timeout 100s shop", Actor.Pipeline))
                await step.ExpectVersionAsync(Visitors.Shop, previous.Single());
            await RedeployAsync(step);
        });
    }

    /// <summary>Whether a new worker task is listed as failed, and after that the deployment as unfinished.</summary>
    private static async Task<bool> FailsDuringDeploymentAsync(Step step, string[] oldTasks, Task command)
    {
        var findFailure = "swarmnet service ps --no-trunc --format '{{.ID}} {{.CurrentState}}' shop_worker "
            + $"| grep -v -e '^$' {string.Join(' ', oldTasks.Select(id => $"-e ^{id}"))} | grep -q Failed";
        var hasFailed = false;
        await World.WaitAsync(150, async () =>
        {
            hasFailed = (await step.Hosts.QueryAsync(findFailure)).ExitCode == 0;
            return hasFailed || command.IsCompleted;
        });
        const string FindUnfinished = "swarmnet stack history shop | grep '^[0-9]* \\*.* unfinished '";
        return hasFailed && (await step.Hosts.RunAsync(FindUnfinished)).ExitCode == 0;
    }

    private static async Task<bool> HasGoodSpecAsync(Step step, string service) => (await step.Hosts.QueryAsync(
        $"swarmnet service inspect --format '{{{{json .Spec}}}}' {service} | grep -q 'BEHAVIOUR=\"'")).ExitCode == 0;

    private static async Task DeployWithDockerAsync(Step step)
    {
        var (world, project) = (step.World, NextCommit(step));
        var previous = BeginChange(world);
        var succeeded = await step.RunAsync($"docker stack deploy --prune -c {project.ComposeFile} shop");
        world.Project = project;
        if (succeeded) // this client does not wait
            await step.ExpectVersionAsync(Visitors.Shop, project.Version, seconds: 90);
        if (succeeded && !step.IsDisturbed)
            world.RollbackTargets = previous;
        else
            step.AfterRound(() => RedeployAsync(step));
    }

    private static async Task RollBackAsync(Step step)
    {
        var world = step.World;
        if (world.RollbackTargets.IsEmpty && !step.IsDisturbed)
            await DeployAsync(step, NextCommit(step));
        var targets = world.RollbackTargets;
        if (targets.IsEmpty)
            return;
        BeginChange(world);
        if (await step.RunAsync("swarmnet stack rollback -q --timeout 100s shop", Actor.Pipeline))
            await step.ExpectAsync("the previous version serves", async () =>
                (await world.Visitors.GetFromAllAsync(Visitors.Shop)).All(page => targets.Contains(page.Version ?? -1)));
        step.AfterRound(() => RedeployAsync(step));
    }

    /// <summary>The volume must outlive its stack.</summary>
    private static async Task RecreateAsync(Step step)
    {
        var endExcuse = step.World.Visitors.Excuse(Visitors.Shop, Visitors.Database);
        BeginChange(step.World);
        if (await step.RunAsync("swarmnet stack rm shop", Actor.Pipeline))
            await step.ExpectAsync("the site is gone", async () =>
                (await step.World.Visitors.GetFromAllAsync(Visitors.Shop)).All(page => page.Status != 200));
        // Without the stack, nothing shows that a moved Compose file means the same folder. The refusal names the fix.
        if (!await step.TryAsync(CommandFor(step.World.Project), Actor.Pipeline)
            && step.Result.Errors.Contains("mount that volume with \"external: true\"", StringComparison.Ordinal))
        {
            step.World.Project = step.World.Project with { ExternalVolume = step.World.Volume };
            step.World.Project.CheckOut(step.Hosts.Folder);
        }
        await RedeployAsync(step);
        await DataOperations.SetPolicyAsync(step.World);
        endExcuse();
    }

    /// <summary>The page must stay until somebody removes it, or a command says that it does.</summary>
    private static async Task MaintainAsync(Step step)
    {
        var visitors = step.World.Visitors;
        var endExcuse = visitors.Excuse(Visitors.Shop);
        BeginChange(step.World);
        if (await step.RunAsync("swarmnet service update -q --domain-maintenance-page sorry shop_web")
            && await World.WaitAsync(10, ShowsPageAsync))
        {
            var project = NextCommit(step);
            var command = step.Pick(CommandFor(project), "swarmnet service update -q --force shop_web");
            if (await step.RunAsync(command, Actor.Pipeline)
                && !step.Result.All.Contains("maintenance", StringComparison.Ordinal) && !step.IsDisturbed)
                await step.ExpectAsync("the maintenance page stays", ShowsPageAsync);
        }
        else if (!step.IsDisturbed)
            step.Report(Property.ExitCode, "no maintenance page", step.Result.All);
        step.AfterRound(async () =>
        {
            await step.Hosts.EnsureAsync("swarmnet service update -q --domain-maintenance-page '' shop_web");
            await RedeployAsync(step);
            await World.WaitAsync(5, () => step.World.ServesAsync(Visitors.Shop, step.World.Project.Version));
            endExcuse();
        });

        async Task<bool> ShowsPageAsync() => (await visitors.GetFromAllAsync(Visitors.Shop))
            .All(page => page.Body.Contains("Back soon", StringComparison.Ordinal));
    }

    private static async Task RotateFileAsync(Step step)
    {
        var value = $"value{step.World.NextNumber()}";
        var (update, rollback) = step.Pick(
            ("swarmnet secret update salt -", "swarmnet secret rollback salt"),
            ("swarmnet config update motd -", "swarmnet config rollback motd"));
        if (step.IsDisturbed) // otherwise the previous release remains the target, because the files are external
            step.World.RollbackTargets = [];
        if (!await step.RunAsync($"echo {value} | {update}"))
            return;
        await step.ExpectAsync("the site has the new file", () => AllPagesAsync(hasValue: true), seconds: 90);
        if (!step.IsDisturbed && step.OneIn(2) && await step.RunAsync(rollback))
            await step.ExpectAsync("the site has the old file", () => AllPagesAsync(hasValue: false), seconds: 90);

        async Task<bool> AllPagesAsync(bool hasValue) => (await step.World.Visitors.GetFromAllAsync(Visitors.Shop))
            .All(page => page.Status == 200 && page.Body.Contains(value, StringComparison.Ordinal) == hasValue);
    }
}
