using System.Text;
using Orchestrator.Client.Stacks;
using Orchestrator.Tests.Support.Stacks;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary>
/// Compares plans for real-world Compose files with what Docker deploys. The files are in <c>compose/shared</c> under
/// <c>SWARMNET_TEST_FILES</c>. <see cref="MeantDifferences"/> explains the intended differences.
/// </summary>
public sealed class DockerStacksTests
{
    /// <summary>The cases with valid files. Invalid files have no plan to compare or deploy.</summary>
    internal static IEnumerable<string> ValidCases => PublicStacks.Cases.Where(name =>
        PublicStacks.Folder is not { } folder || IsValid(new DockerStack(Path.Combine(folder, name)).Commands[^1].Input));

    [TestCaseSource(typeof(PublicStacks), nameof(PublicStacks.Cases))]
    public void A_stack_is_planned_as_docker_deploys_it(string name)
    {
        if (PublicStacks.Folder is null)
            Assert.Ignore("SWARMNET_TEST_FILES names no folder");
        var stack = new DockerStack(Path.Combine(PublicStacks.Folder, name));
        StackPlan? deployed = null;
        foreach (var command in stack.Commands)
        {
            var isRefused = MeantDifferences.IsRefused(name, byDocker: command.IsRefused);
            try
            {
                var plan = StackPlanner.Plan(command.Input);
                Assert.That(isRefused, Is.False, $"docker says: {command.Message}");
                deployed = command.IsRefused ? deployed : plan;
            }
            catch (ComposeException e) when (isRefused)
            {
                Assert.That(e.Problems.Any(problem => problem.IsError));
            }
        }
        if (deployed is null || stack.State is not { } state)
            return;
        var differences = Difference.Between(state, PlanView.Of(deployed, stack.Path)).ToArray();
        Assert.That(differences.Where(found => !MeantDifferences.Has(name, found)), Is.Empty);
        Assert.That(MeantDifferences.Without(name, differences), Is.Empty, "these are no differences any more");
    }

    [TestCaseSource(nameof(ValidCases))]
    public void The_merged_file_gives_the_same_plan(string name)
    {
        if (PublicStacks.Folder is null)
            Assert.Ignore("SWARMNET_TEST_FILES names no folder");
        var stackFolder = Path.Combine(PublicStacks.Folder, name);
        var input = new DockerStack(stackFolder).Commands[^1].Input;
        var merged = Path.Join(Path.GetDirectoryName(Path.GetFullPath(input.Files[0], input.Folder)), "merged.yml");
        var plan = StackPlanner.Plan(input);
        var text = Encoding.UTF8.GetBytes(StackPlanner.Merge(input, noInterpolate: false));
        var printed = StackPlanner.Plan(input with
        {
            Files = [merged], ReadFile = path => path == merged ? text : input.ReadFile(path),
        });
        Assert.That(PlanView.Of(printed, stackFolder).ToJsonString(), Is.EqualTo(PlanView.Of(plan, stackFolder).ToJsonString()));
    }

    private static bool IsValid(ComposeInput input)
    {
        try
        {
            _ = StackPlanner.Plan(input);
            return true;
        }
        catch (ComposeException)
        {
            return false;
        }
    }
}
