using System.Diagnostics;
using System.Globalization;

namespace Orchestrator.Tests.Integration.Stacks;

/// <summary>
/// Runs the projects in <c>Testdata/compose-runs</c> under Docker Compose, and under swarmnet with Compose's semantics.
/// After each step, a project's script <c>observe</c> runs in the containers of its service <c>app</c>, and must print
/// the same under both.
/// </summary>
[Category("Lab"), Category("Long")]
[NonParallelizable]
internal sealed class ComposeDifferentialTests
{
    private const int DeploymentFailed = 6;

    private static readonly Project[] Projects =
    [
        new("settings", Servers: ["app", "peer"], Expected:
        [
            "deployed: APP_BRACES={{ x }} {{.Task.Slot}}", "deployed: /run/secrets/password 640 0:0 [not a real password]",
            "deployed: /etc/app/empty 644 0:0 []", "changed: /scratch 750", "crashed: /scratch 33 exec",
            "changed: alias: peer",
        ]),
        new("data", Servers: ["app", "app"], Expected:
        [
            "crashed: host names of this version: 2", "changed: /named: 1 1 1 1 2 2", "changed: /anonymous: 1 1 2",
            "changed: /image: 1 1 2", "changed: /seed: seed seed seed",
        ]),
        // The manual lists this difference: a failed optional dependency fails the deployment.
        new("order", Servers: ["app", "slow"], ExitCode: DeploymentFailed, Expected:
        [
            "changed: runs of app: 3", "changed: runs of hook: 2", "changed: runs of setup: 3",
            "changed: runs of migrate: 3", "changed: runs of slow: 1",
        ]),
    ];

    private LabCluster _cluster = null!;
    private string _compose = "";

    private string Folder => Path.Combine(_cluster.Manager.Scratch, "projects");

    [OneTimeSetUp]
    public async Task UpAsync()
    {
        _compose = await LabTools.RequireAsync("docker-compose");
        _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 1);
        var container = (await DockerAsync("create", "busybox:local")).Succeeded();
        (await DockerAsync("commit", "--change", "VOLUME /image", container, "with-volume:local")).Succeeded();
        var source = $"{Programs.RepositoryRoot}/Orchestrator.Tests/Testdata/compose-runs";
        (await Programs.RunAsync("cp", "-r", source, Folder)).Succeeded();
        // Git does not store these modes.
        foreach (var (file, mode) in new[] { ("password", "640"), ("script", "755"), ("empty", "644") })
            File.SetUnixFileMode($"{Folder}/settings/{file}", (UnixFileMode)Convert.ToInt32(mode, 8));
    }

    [OneTimeTearDown]
    public async Task DownAsync()
    {
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    [Test]
    public Task Programs_see_the_same_as_under_Compose_through_deployment_crash_and_redeployment() =>
        Task.WhenAll(Projects.Select(CompareAsync));

    private async Task CompareAsync(Project project)
    {
        var transcripts = await Task.WhenAll(RunAsync(UnderCompose(project)), RunAsync(UnderSwarmnet(project)));
        var (theirs, ours) = (transcripts[0], transcripts[1]);
        Assert.That(theirs, Is.SupersetOf(project.Expected), $"{project.Name}:\n{string.Join('\n', theirs)}");
        var differences = theirs.Except(ours).Select(line => $"Compose:  {line}")
            .Concat(ours.Except(theirs).Select(line => $"swarmnet: {line}"));
        Assert.That(ours, Is.EqualTo(theirs), $"{project.Name}:\n{string.Join('\n', differences)}");
    }

    private Side UnderCompose(Project project) => new(
        project, $"compose-{project.Name}", "com.docker.compose.project", "com.docker.compose.service", ExitCode: 0,
        [_compose, "--host", $"unix://{_cluster.Lab.Socket(1)}", "--project-name", $"compose-{project.Name}", "up", "--detach"]);

    private Side UnderSwarmnet(Project project) => new(
        project, project.Name, "com.docker.stack.namespace", "com.docker.swarm.service.name", project.ExitCode,
        [
            Programs.Swarmnet, "--host", $"unix://{_cluster.Manager.Socket}", "stack", "deploy",
            "-c", "compose.yaml", "-c", "../swarmnet.yaml", project.Name,
        ]);

    /// <returns>the transcript, with the step's name before each line</returns>
    private async Task<List<string>> RunAsync(Side side)
    {
        List<string> transcript = [];
        await DeployAsync(side, version: 1);
        await ObserveAsync("deployed", version: 1);
        await CrashAsync(side);
        await ObserveAsync("crashed", version: 1);
        await DeployAsync(side, version: 1);
        await ObserveAsync("unchanged", version: 1);
        await DeployAsync(side, version: 2);
        await ObserveAsync("changed", version: 2);
        return transcript;

        async Task ObserveAsync(string step, int version)
        {
            var script = await File.ReadAllTextAsync($"{Folder}/{side.Project.Name}/observe");
            foreach (var app in await SettleAsync(side, step, version))
            {
                var seen = await DockerAsync("exec", "--env", $"STEP={step}", app, "sh", "-c", script);
                transcript.AddRange(Lines(seen.All).Select(line => $"{step}: {line}"));
            }
        }
    }

    private async Task DeployAsync(Side side, int version)
    {
        var result = await Programs.RunAsync(new ProcessStartInfo(side.Deploy[0], side.Deploy[1..])
        {
            WorkingDirectory = $"{Folder}/{side.Project.Name}", Environment = { ["VERSION"] = $"{version}" },
        });
        Assert.That(result.ExitCode, Is.EqualTo(side.ExitCode), $"{side.Name}, version {version}: {result}");
        if (side.ExitCode == DeploymentFailed) // the command ends at the first failure, before other tasks have started
            await Eventually.Get(
                $"the start of all tasks of {side.Name}",
                async () => (await _cluster.RunAsync("stack", "ps", "--format", "{{.CurrentState}}", side.Name)).Succeeded(),
                states => Lines(states).All(state => state.Split(' ')[0] is "Running" or "Complete" or "Failed" or "Shutdown"));
    }

    /// <summary>Kills the processes, because <c>docker kill</c> would disable the engine's restart policy.</summary>
    private async Task CrashAsync(Side side)
    {
        var found = await DockerAsync(["inspect", "--format", "{{.State.Pid}}", .. Apps(await RunningAsync(side))]);
        foreach (var pid in Lines(found.Succeeded()).Select(line => int.Parse(line, CultureInfo.InvariantCulture)))
        {
            Assert.That(pid, Is.Positive, $"the app of {side.Name} is running");
            Programs.Kill(pid);
            await Eventually.True($"the end of the app of {side.Name}", () => !Programs.Runs(pid));
        }
    }

    /// <summary>Waits until only the servers run, and each app has started with this version. Returns the apps.</summary>
    private async Task<string[]> SettleAsync(Side side, string step, int version) => Apps(await Eventually.Get(
        $"only the ready servers of {side.Name} after the step '{step}'",
        async () =>
        {
            var running = await RunningAsync(side);
            var checks = await Task.WhenAll(Apps(running).Select(app =>
                DockerAsync("exec", app, "sh", "-c", $"[ -e /dev/shm/ready ] && [ $VERSION = {version} ]")));
            return checks.All(check => check.ExitCode == 0) ? running : [.. running, new("an app that is not ready", "")];
        },
        running => running.Select(container => container.Service).Order().SequenceEqual(side.Project.Servers), pauseMs: 250));

    private async Task<Container[]> RunningAsync(Side side)
    {
        var format = $$$"""{{.Label "{{{side.ServiceLabel}}}"}} {{.ID}}""";
        var listed = await DockerAsync("ps", "--filter", $"label={side.ProjectLabel}={side.Name}", "--format", format);
        var rows = Lines(listed.Succeeded()).Select(line => line.Split(' '));
        return [.. rows.Select(row => new Container(row[0].Split('_')[^1], row[1]))]; // without the stack's prefix
    }

    private Task<ProgramResult> DockerAsync(params string[] arguments) =>
        Programs.RunAsync("docker", ["-H", $"unix://{_cluster.Lab.Socket(1)}", .. arguments]);

    private static string[] Apps(Container[] running) =>
        [.. running.Where(container => container.Service == "app").Select(app => app.Id)];

    private static string[] Lines(string text) => text.Split('\n', StringSplitOptions.RemoveEmptyEntries);

    /// <param name="Servers">the service of each container that keeps running, in alphabetical order</param>
    /// <param name="Expected">some lines of the transcript</param>
    /// <param name="ExitCode">the exit code of <c>stack deploy</c></param>
    private sealed record Project(string Name, string[] Servers, string[] Expected, int ExitCode = 0);

    /// <summary>A project under one of the two tools. Both use the same engine, so their names differ.</summary>
    private sealed record Side(
        Project Project, string Name, string ProjectLabel, string ServiceLabel, int ExitCode, string[] Deploy);

    private sealed record Container(string Service, string Id);
}
