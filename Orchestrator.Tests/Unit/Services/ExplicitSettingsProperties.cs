using Orchestrator.Control.Jobs;
using Orchestrator.Control.Safety;
using Orchestrator.Manager.Admission;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Services;

/// <summary>Runs one random history of commands under different image names, volume names and command wrappers. The
/// decisions are the exit codes, the tasks after each step, and what the agents and <c>exec --new</c> would get.</summary>
public sealed class ExplicitSettingsProperties
{
    private static readonly string[] Images = [.. DatabaseImages.Table.Keys.Order(StringComparer.Ordinal)];
    private static readonly string[] Targets = ["/var/lib/postgresql/data", "/var/lib/mysql", "/data/db", "/data"];
    private static readonly string[] Volumes = ["pg-wal", "archive", "journal", "tablespace"];

    [Test]
    public async Task Names_and_a_shell_change_no_decision([Range(1, 8)] int seed)
    {
        var random = new Random(seed);
        var volume = random.GetItems(Volumes, 1)[0];
        var known = new Names(random.GetItems(Images, 3), volume, "postgres");
        var expected = await DecisionsAsync(seed, known, isExplicit: true);
        Assert.That(await DecisionsAsync(seed, known with { Images = ["own", "own", "own"] }, isExplicit: true), Is.EqualTo(expected));
        Assert.That(await DecisionsAsync(seed, known with { Volume = "files" }, isExplicit: true), Is.EqualTo(expected));
        Assert.That(await DecisionsAsync(seed, known with { Command = "sh -c 'exec postgres'" }, isExplicit: true), Is.EqualTo(expected));
    }

    [Test]
    public async Task Without_the_settings_the_same_history_shows_a_difference()
    {
        var known = new Names(["postgres", "postgres", "postgres"], "files", "postgres");
        Assert.That(await DecisionsAsync(1, known with { Images = ["own", "own", "own"] }, isExplicit: false),
            Is.Not.EqualTo(await DecisionsAsync(1, known, isExplicit: false)));
    }

    private static async Task<List<string>> DecisionsAsync(int seed, Names names, bool isExplicit)
    {
        var random = new Random(seed);
        await using var shop = await CommandCluster.StartAsync();
        shop.RunsTasks = false;
        var target = Pick(Targets);
        var decisions = new List<string>();
        for (var step = 0; step < 12; step++)
        {
            var command = step < names.Images.Length ? Create(step) : Update($"db{random.Next(names.Images.Length)}");
            decisions.Add($"step {step} exits with {(await shop.RunAsync(command)).ExitCode}");
            for (var round = random.Next(1, 8); round > 0; round--)
            {
                shop.Cluster.Run(rounds: 1);
                decisions.AddRange(Describe(shop.Cluster));
            }
        }
        return decisions;

        string Pick(params string[] values) => values[random.Next(values.Length)];

        // Random IDs break ties between nodes and between services, so each service has a node, and only one is updated.
        string Create(int index)
        {
            var settings = $"--single-writer {Pick(target, "none")} --member-of {Pick("db", "none")} "
                + "--stop-grace-period 20s --health-start-period 1m";
            return $"service create -d --no-resolve-image --name db{index} --label com.docker.stack.namespace=shop "
                + $"--constraint node.id==a --mount src={names.Volume}{random.Next(2)},dst={target} --health-cmd ok "
                + $"--update-order {Pick("start-first", "stop-first")} --update-failure-action {Pick("pause", "rollback")} "
                + $"{(isExplicit ? settings : "")} {names.Images[index]} {names.Command}";
        }

        string Update(string name)
        {
            shop.Cluster.Run(rounds: 8);
            return $"service update -d {Pick("--force", "--force", "--replicas 0", "--replicas 1", "--replicas 2")} {name}";
        }
    }

    private static IEnumerable<string> Describe(VolumeCluster cluster)
    {
        var state = cluster.State;
        foreach (var service in state.Services.Values.OrderBy(service => service.Spec.Name, StringComparer.Ordinal))
        {
            var oneOff = OneOffPlan.For(state, service, null, "job", new("a"));
            var tasks = state.TasksOf(service.Id).Values.Where(task => !task.Status.State.IsTerminal())
                .Select(task => $"{task.Slot} r{task.Revision} {task.Desired} {task.Status.State} {Settings(cluster, task)}");
            yield return $"{service.Spec.Name} {service.UpdateStatus?.State}, {ServiceGroups.OthersOf(state, service).Length} peers, "
                + $"read-only {oneOff.Spec.Template.Container.Mounts[0].ReadOnly}: {string.Join("; ", tasks.Order(StringComparer.Ordinal))}";
        }
    }

    private static string Settings(VolumeCluster cluster, ServiceTask task)
    {
        if (task.NodeId is null)
            return "unplaced";
        var assignment = cluster.AssignmentOf(task);
        var container = assignment.Template.Container;
        return $"{container.StopGracePeriod} {container.Health!.StartPeriod} {string.Join(' ', assignment.Claims!.Value)}";
    }

    private sealed record Names(string[] Images, string Volume, string Command);
}
