using System.Text.RegularExpressions;
using Orchestrator.Hosting;
using Orchestrator.Tests.Integration;

namespace Orchestrator.Tests.Cli;

public sealed class ReleasedFlagsTests
{
    [TestCase(ReleasedVersion.Second)]
    public async Task Every_released_command_and_flag_is_in_the_help(string release)
    {
        var lines = await File.ReadAllLinesAsync(Path.Combine(AppContext.BaseDirectory, "Testdata", "upgrade", release, "flags.txt"));
        var missing = new List<string>();
        foreach (var command in lines.GroupBy(line => line.Split("--")[0].Trim(), line => line.Split(' ')[^1]))
        {
            var help = await CliRun.RunAsync(
                context => context, [.. command.Key.Split(' ', StringSplitOptions.RemoveEmptyEntries), "--help"],
                [DaemonCommand.Create(), SampleCommand.Create()], CancellationToken.None);
            if (help.ExitCode != 0 || !Regex.IsMatch(help.Out, $"swarmnet {Regex.Replace(command.Key, "^swarm ", "(swarm )?")}"))
                missing.Add(command.Key);
            missing.AddRange(command
                .Where(flag => flag[0] == '-' && !Regex.IsMatch(help.Out, $@"(?m)^\s+(-[\w-]+, )*{flag}(?![\w-])"))
                .Select(flag => $"{command.Key} {flag}"));
        }
        Assert.That(missing, Is.Empty);
    }
}
