using Orchestrator.Control.Store;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Support.Stacks;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary>Deploys the files of <see cref="DockerStacksTests"/> through the CLI to a manager.</summary>
public sealed class DeployedStacksTests
{
    private static IEnumerable<string> Cases => DockerStacksTests.ValidCases.Where(name => !MeantDifferences.IsRefusedByManagers(name));

    [TestCaseSource(nameof(Cases))]
    [Category("Slow")]
    public async Task Redeploying_a_stack_changes_nothing_and_removing_it_leaves_nothing(string name)
    {
        if (PublicStacks.Folder is not { } folder)
        {
            Assert.Ignore("SWARMNET_TEST_FILES names no folder");
            return;
        }
        var stack = new DockerStack(Path.Combine(folder, name));
        await using var host = await ApiHost.StartManagerAsync();
        foreach (var line in stack.Setup)
            Assert.That((await RunAsync(host, stack, [.. ShellWords.Split(line).Skip(1)])).ExitCode, Is.Zero, line);
        foreach (var volume in stack.ExternalVolumes)
            await host.ApplyAsync(Change.Create(new UnplacedVolume { Name = volume }));
        foreach (var command in stack.Commands)
            await DeployAsync(command);
        var deployed = VersionsOf(host.State);
        Assert.That(deployed, Is.Not.Empty);
        Assert.That((await DeployAsync(stack.Commands[^1])).Out, Is.Empty);
        Assert.That(VersionsOf(host.State), Is.EqualTo(deployed));
        var removed = await RunAsync(host, stack, ["stack", "rm", stack.Commands[^1].Input.Name]);
        Assert.That(removed.ExitCode, Is.Zero, removed.Error);
        Assert.That((host.State.Services.Count, host.State.Networks.Count), Is.EqualTo((0, 1 + stack.Setup.Count(line => line.Contains("network create", StringComparison.Ordinal)))));

        async Task<CliOutcome> DeployAsync(DockerCommand command)
        {
            string[] files = [.. command.Input.Files.SelectMany(file => new[] { "-c", file })];
            var outcome = await RunAsync(
                host, stack, ["stack", "deploy", "--detach", "--prune", "--resolve-image", "never", .. files, command.Input.Name]);
            Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
            return outcome;
        }
    }

    private static string[] VersionsOf(StateSnapshot state) =>
    [
        .. state.Services.Values.Select(service => $"{service.Spec.Name} {service.Meta.Version}"),
        .. state.Networks.Values.Select(network => $"{network.Spec.Name} {network.Meta.Version}"),
        .. state.Secrets.Values.Concat<SecretOrConfig>(state.Configs.Values).Select(file => $"{file.Name} {file.Meta.Version}"),
    ];

    private static Task<CliOutcome> RunAsync(ApiHost host, DockerStack stack, string[] args)
    {
        var input = stack.Commands[^1].Input;
        return CliRun.RunAsync(
            context => context with
            {
                Folder = stack.Path,
                Variable = input.Variable,
                ReadFile = path => input.ReadFile(Path.Combine(stack.Path, path)) ?? throw new FileNotFoundException(path),
            },
            ["-H", host.Address.Replace("http:", "tcp:", StringComparison.Ordinal), .. args]);
    }
}
