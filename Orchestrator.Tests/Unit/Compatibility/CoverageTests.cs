using System.Text.RegularExpressions;
using Orchestrator.Client.CommandLine;
using Orchestrator.Client.Commands;
using Orchestrator.Tests.Support.Compatibility;

namespace Orchestrator.Tests.Unit.Compatibility;

/// <summary>The compatibility scripts cover every command that changes something.</summary>
public sealed class CoverageTests
{
    private static readonly string[] ReadOnlyVerbs = ["ls", "inspect", "ps", "logs", "history", "usage"];

    private static readonly string[] OtherReadOnlyCommands =
    [
        "explain node", "explain task", "stack config", "port-forward", "top", "doctor", "events", "completion", "webhook test",
    ];

    private static readonly Dictionary<string, string> Excluded = new()
    {
        ["machine"] = "needs hosts with systemd and sshd; scripts/machines/try-machine-commands.sh runs it",
        ["import"] = "needs a Docker Swarm to import; SwarmImportLabTests runs it",
    };

    [Test]
    public void Every_command_is_in_a_script_or_is_read_only_or_is_excluded()
    {
        var used = Scripts.Load().SelectMany(scenario => scenario.Steps)
            .SelectMany(step => Regex.Matches(step.Command, @"\bswarmnet (?:-\S+ \S+ )*([a-z -]+)"))
            .Select(call => CommandFinder.Find(Catalog.Root, call.Groups[1].Value.Split(' ')).Path);
        var missing = Commands(Catalog.Root, []).Where(words => !ReadOnlyVerbs.Contains(words[^1]) && !Excluded.ContainsKey(words[0]))
            .Select(words => string.Join(' ', words)).Except(OtherReadOnlyCommands).Except(used);
        Assert.That(missing, Is.Empty);
    }

    [Test]
    public void CI_runs_a_scenario_of_every_script_and_every_variant_with_both_clients()
    {
        var scenarios = Scripts.Load();
        Assert.That(scenarios.Select(scenario => scenario.Name), Is.Unique);
        foreach (var scenario in scenarios)
        {
            Assert.That(scenario.Variants, Is.SubsetOf(Scenario.AllVariants), scenario.Name);
            Assert.That(scenario.CiVariants, Is.SubsetOf(scenario.Variants), scenario.Name);
            Assert.That(scenario.CiOldClientVariants, Is.SubsetOf(scenario.Variants), scenario.Name);
        }
        var sampled = scenarios.Where(scenario => scenario.CiVariants.Length + scenario.CiOldClientVariants.Length > 0);
        Assert.That(scenarios.Select(scenario => scenario.Topic).Except(sampled.Select(scenario => scenario.Topic)),
            Is.Empty, "scripts without a scenario in CI");
        Assert.That(scenarios.SelectMany(scenario => scenario.CiVariants).Distinct(), Is.EquivalentTo(Scenario.AllVariants));
        Assert.That(scenarios.SelectMany(scenario => scenario.CiOldClientVariants).Distinct(), Is.EquivalentTo(Scenario.AllVariants));
    }

    private static IEnumerable<string[]> Commands(CommandEntry group, string[] path) => group.Children.Where(entry => !entry.Hidden)
        .SelectMany(entry => entry.Build is null ? Commands(entry, [.. path, entry.Name]) : [[.. path, entry.Name]]);
}
