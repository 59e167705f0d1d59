using Orchestrator.Tests.Unit.Sessions.Agents;

namespace Orchestrator.Tests.Unit.Upgrades;

internal sealed class VersionCapabilityTests
{
    private const AgentCapabilities HostDependent = AgentCapabilities.Volumes | AgentCapabilities.TaskFiles
        | AgentCapabilities.AllowsPrivileged | AgentCapabilities.AllowsDevices | AgentCapabilities.AllowsHostPid;

    [Test]
    public async Task An_agent_reports_what_a_leader_of_version_0_6_expects()
    {
        await using var rig = new AgentRig();
        var manager = await rig.AddManagerAsync();
        rig.Start(manager.Address);
        var hello = await (await manager.SessionAsync()).HearAsync<AgentHello>();
        Assert.That((int)(hello.Description.Capabilities & ~HostDependent), Is.EqualTo(0x6FFF1E45));
        Assert.That(hello.SupportsStreams);
    }
}
