using System.Text;
using Orchestrator.Tests.Unit.Access;
using static Orchestrator.Tests.Support.Builders.TestUsers;

namespace Orchestrator.Tests.Unit.Stacks;

public sealed class StackConflictHintTests
{
    [TestCase("secret")]
    [TestCase("network")]
    public async Task The_suggested_command_names_the_namespace(string kind)
    {
        await using var host = await TwoTeams.StartAsync();
        var user = await host.CreateUserAsync("ann", "admin");
        var file = $"services: {{web: {{image: x, {kind}s: [a]}}}}\n{kind}s: {{a: {{external: true}}}}";
        var outcome = await user.RunLineAsync("-n red stack diff shop", context => context with
        {
            ReadFile = path => path == "/compose.yaml" ? Encoding.UTF8.GetBytes(file) : throw new FileNotFoundException(),
        });
        Assert.That(outcome.Error, Does.Contain($"--namespace red {kind} create a"));
    }
}
