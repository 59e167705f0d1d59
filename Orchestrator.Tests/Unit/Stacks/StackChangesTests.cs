using System.Text;
using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Stacks;
using Orchestrator.Contracts;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary>The deployment steps computed from a plan and a cluster state.</summary>
public sealed class StackChangesTests
{
    private const string Files = """
        services:
          web: { image: nginx, networks: [front, lan], secrets: [token], configs: [page, shared] }
        networks:
          front: { internal: true }
          lan: { external: true }
        secrets:
          token: { environment: TOKEN }
        configs:
          page: { content: hello }
          shared: { external: true }
        """;

    private static readonly StackPlan Plan = StackPlanner.Plan(new ComposeInput
    {
        Name = "shop",
        Files = ["compose.yml"],
        Folder = "/f",
        Home = "/h",
        Variable = name => name == "TOKEN" ? "abc" : null,
        ReadFile = path => path == "/f/compose.yml" ? Encoding.UTF8.GetBytes(Files) : null,
    });

    private static readonly StackState Deployed = new()
    {
        Services = [Service("shop_web", "shop"), Service("shop_old", "shop"), Service("shop_x_web", "shop_x")],
        Networks =
        [
            new NetworkDto { Name = "lan", Driver = "overlay" },
            new NetworkDto { Name = "shop_front", Driver = "overlay", Internal = true, Labels = LabelsOf("shop") },
        ],
        Secrets = [File("shop_token", "shop", null)],
        Configs = [File("shop_page", "shop", "hello"), File("shared", "other", "x")],
    };

    [Test]
    public void An_empty_cluster_gets_everything_but_external_objects()
    {
        var steps = StackChanges.Diff(Plan, new StackState(), prunes: true);
        Assert.That(steps.Networks.Select(network => network.Name), Is.EqualTo(new[] { "shop_front" }));
        Assert.That(steps.Secrets.Single().Kind, Is.EqualTo(FileChangeKind.Create));
        Assert.That(steps.Configs.Select(step => step.Kind), Is.EqualTo(new[] { FileChangeKind.Create, FileChangeKind.None }));
        Assert.That((steps.Services.Single().Current, steps.Removed.Length), Is.EqualTo(((ServiceDto?)null, 0)));
    }

    [Test]
    public void A_deployed_stack_needs_no_steps()
    {
        var steps = StackChanges.Diff(Plan, Deployed, prunes: false);
        var same = steps with { Services = [steps.Services.Single() with { Diff = new ServiceChangeDto() }] };
        Assert.That(same.IsEmpty);
        Assert.That(steps.Services.Single().Desired.TaskTemplate!.ForceUpdate, Is.EqualTo(4), "tasks replaced by hand stay");
        Assert.That(ConflictsWith(Deployed), Is.Empty);
    }

    [Test]
    public void Changed_data_and_changed_labels_give_different_steps()
    {
        var labelled = File("shop_page", "shop", "hello");
        labelled.Spec.Labels = new Dictionary<string, string>(labelled.Spec.Labels!) { ["team"] = "a" };
        var steps = StackChanges.Diff(
            Plan, Deployed with { ChangedSecrets = ImmutableHashSet.Create("shop_token"), Configs = [labelled] }, prunes: false);
        Assert.That(steps.Secrets.Single().Kind, Is.EqualTo(FileChangeKind.Replace));
        Assert.That(steps.Configs[0].Kind, Is.EqualTo(FileChangeKind.Label));
        steps = StackChanges.Diff(Plan, Deployed with { Configs = [File("shop_page", "other", "hello")] }, prunes: false);
        Assert.That(steps.Configs[0].Kind, Is.EqualTo(FileChangeKind.None), "it is of others, and stays theirs");
        steps = StackChanges.Diff(Plan, Deployed with { Configs = [File("shop_page", "shop", "hallo")] }, prunes: false);
        Assert.That(steps.Configs[0].Kind, Is.EqualTo(FileChangeKind.Replace));
    }

    [Test]
    public void Only_services_of_the_stack_itself_are_pruned() =>
        Assert.That(StackChanges.Diff(Plan, Deployed, prunes: true).Removed.Single().Spec.Name, Is.EqualTo("shop_old"));

    [Test]
    public void Conflicts_with_the_cluster_are_reported_by_line()
    {
        var conflicts = ConflictsWith(new StackState
        {
            Services = [Service("shop_web", "")],
            Networks = [new NetworkDto { Name = "shop_front" }],
        });
        Assert.That(conflicts.Select(problem => problem.ToString().Split(':')[1] + problem.Text.Split(':')[0]), Is.EqualTo(new[]
        {
            "4network shop_front already exists and does not belong to this stack",
            "5external network lan does not exist",
            "10external config shared does not exist",
            "2service shop_web already exists and does not belong to this stack",
        }));
        Assert.That(conflicts.All(problem => problem.IsError));
    }

    [Test]
    public void A_network_that_would_have_to_be_changed_gives_a_warning()
    {
        var conflict = ConflictsWith(Deployed with
        {
            Networks = [Deployed.Networks[0], Deployed.Networks[1] with { Internal = false, Attachable = true }],
        }).Single();
        Assert.That(conflict.IsError, Is.False);
        Assert.That(conflict.Text, Does.StartWith("internal, attachable: network shop_front already exists"));
    }

    [Test]
    public void Foreign_secrets_and_configs_are_not_overwritten()
    {
        var conflicts = ConflictsWith(Deployed with
        {
            Secrets = [File("shop_token", "other", null)],
            ChangedSecrets = ImmutableHashSet.Create("shop_token"),
            Configs = [File("shop_page", "other", "hallo"), File("shared", "other", "x")],
        });
        Assert.That(conflicts.Select(problem => problem.ToString().Split(':')[1] + problem.Text.Split(':')[0]), Is.EqualTo(new[]
        {
            "7secret shop_token already exists with different content and does not belong to this stack",
            "9config shop_page already exists with different content and does not belong to this stack",
        }));
        Assert.That(conflicts.All(problem => problem.IsError));
    }

    private static ImmutableArray<ComposeProblem> ConflictsWith(StackState state) =>
        StackConflicts.Of(Plan, state, StackChanges.Diff(Plan, state, prunes: false));

    private static Dictionary<string, string> LabelsOf(string stack) => new() { ["com.docker.stack.namespace"] = stack };

    private static ServiceDto Service(string name, string stack) => new()
    {
        Id = name,
        Spec = new ServiceSpecDto { Name = name, Labels = LabelsOf(stack), TaskTemplate = new TaskSpecDto { ForceUpdate = 4 } },
    };

    private static TaskFileDto File(string name, string stack, string? data) => new()
    {
        Id = name,
        Spec = new TaskFileSpecDto
        {
            Name = name, Labels = LabelsOf(stack), Data = data is null ? null : Encoding.UTF8.GetBytes(data),
        },
    };
}
