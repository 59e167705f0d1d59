using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Gateway;

/// <summary>A command that would silently leave a site open says so.</summary>
internal sealed class LostProtectionTests : RouteFixture
{
    [Test]
    public async Task An_access_rule_in_a_container_label_is_refused() => Assert.That(
        await RefusalAsync(Create("web", "--domain staff.test --container-label swarmnet.domain.allow-ip=192.0.2.0/24")),
        Does.Contain("container label swarmnet.domain.allow-ip has no effect"));

    [Test]
    public async Task A_renamed_host_names_the_rule_that_it_lacks()
    {
        const string Rule = "staff.test allow-ip=192.0.2.0/24";
        var created = await CliRun.RunAsync(["-H", Address, .. Create("web", "--domain staff.test").Split(' ')[..^1], "--domain-option", Rule, "app"]);
        Assert.That(created.ExitCode, Is.Zero, created.Error);
        var renamed = await CliRun.RunAsync(
            ["-H", Address, .. Update("web", "--domain-rm staff.test --domain-add team.test").Split(' '), "--domain-option-rm", Rule]);
        Assert.That(
            renamed.Error,
            Does.Contain("team.test of web lacks the allow-list of staff.test"));
    }
}
