using System.Text.RegularExpressions;
using Orchestrator.Client.CommandLine;
using Orchestrator.Client.Commands;
using Orchestrator.Executable.EntryPoints;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Support.Upgrades;

namespace Orchestrator.Tests.Unit.CommandLine;

public sealed class ReleasedFlagsTests
{
    [Test]
    public async Task Every_command_and_flag_of_the_previous_release_is_in_the_help()
    {
        var lines = await File.ReadAllLinesAsync(
            Path.Combine(AppContext.BaseDirectory, "Testdata", "upgrade", ReleasedVersion.Previous, "flags.txt"));
        var missing = new List<string>();
        foreach (var command in lines.GroupBy(line => line.Split("--")[0].Trim(), line => line.Split(' ')[^1]))
        {
            var words = command.Key.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            var help = await RunAsync([.. words, "--help"]);
            if (help.ExitCode != 0 || !Regex.IsMatch(help.Out, $"swarmnet {Regex.Replace(command.Key, "^swarm ", "(swarm )?")}"))
                missing.Add(command.Key);
            var options = CommandFinder.Find(Catalog.Root, words).Entry.Build?.Invoke().Options;
            foreach (var flag in command.Where(word => word[0] == '-'))
            {
                var documented = options?.FirstOrDefault(option => option.Aliases.Contains(flag))?.Name ?? flag;
                var isAccepted = documented == flag || await RunAsync([.. words, "--help", $"{flag}=true"]) == help;
                if (!isAccepted || !Regex.IsMatch(help.Out, $@"(?m)^\s+(-[\w-]+, )*{documented}(?![\w-])"))
                    missing.Add($"{command.Key} {flag}");
            }
        }
        Assert.That(missing, Is.Empty);
    }

    private static Task<CliOutcome> RunAsync(string[] args) =>
        CliRun.RunAsync(context => context, args, [DaemonCommand.Create(), SampleCommand.Create()], CancellationToken.None);
}
