using static Orchestrator.Tests.Support.Builders.TestUsers;

namespace Orchestrator.Tests.Unit.Access;

public sealed class ReleasedRoleTests
{
    [TestCase("*:built-image", 201)]
    [TestCase("*:built-image --remove update:service", 403)]
    public async Task A_copy_of_the_role_deployer_of_version_0_3_grants_it_but_is_not_widened(string removed, int status)
    {
        await using var host = await ApiHost.StartManagerAsync();
        Assert.That((await host.RunLineAsync("role create lead --from deployer --allow *:user")).ExitCode, Is.Zero);
        var updated = await host.RunLineAsync($"role update lead --remove {removed}");
        Assert.That(updated.ExitCode, Is.Zero, updated.Error);
        var lead = await host.CreateUserAsync("ann", "lead:*");

        Expect(status, await lead.PostAsync("/swarmnet/v1/users", """{"Name":"bob","Roles":["deployer"],"Credential":{"Kind":"token"}}"""));
        Expect(403, await lead.PostAsync("/swarmnet/v1/built-images/plan", "{}"));
    }
}
