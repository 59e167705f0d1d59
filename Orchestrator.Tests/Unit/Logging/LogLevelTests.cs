using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;

namespace Orchestrator.Tests.Unit.Logging;

public sealed class LogLevelTests
{
    [TestCase("info", "Orchestrator.Agents.Worker", LogLevel.Information, true)]
    [TestCase("info", "Orchestrator.Agents.Worker", LogLevel.Debug, false)]
    [TestCase("info,agents=debug", "Orchestrator.Agents.Worker", LogLevel.Debug, true)]
    [TestCase("info,agents=debug", "Orchestrator.Api", LogLevel.Debug, false)]
    [TestCase("info,hosting=debug", "Orchestrator.NodeMembership.LocalNode", LogLevel.Debug, true)]
    [TestCase("debug,agents=error", "Orchestrator.Agents.Worker", LogLevel.Warning, false)]
    [TestCase("debug", "Microsoft.AspNetCore.Server.Kestrel", LogLevel.Information, false)]
    [TestCase("debug", "Microsoft.AspNetCore.Server.Kestrel", LogLevel.Warning, true)]
    [TestCase("http=trace", "Microsoft.AspNetCore.Server.Kestrel", LogLevel.Trace, true)]
    [TestCase("WARN", "Orchestrator.Agents.Worker", LogLevel.Information, false)]
    public void An_area_uses_its_own_or_the_default_level(string text, string category, LogLevel level, bool isWritten) =>
        Assert.That(new LogLevels(text).Allows(category, level), Is.EqualTo(isWritten));

    [TestCase("loud", "'loud' is not a valid log level: use one of trace, debug, info, warning, error")]
    [TestCase("info,disks=debug", "unknown log area 'disks': use one of agents, api,")]
    public async Task An_invalid_level_is_rejected_and_changes_nothing(string text, string why)
    {
        await using var host = await ApiHost.StartAsync();
        await host.PostAsync("/swarmnet/v1/log-level", """{"Level":"warning,api=info"}""");
        var answer = await host.PostAsync("/swarmnet/v1/log-level", $$"""{"Level":"{{text}}"}""");
        Assert.That((answer.Status, answer.Message), Is.EqualTo((400, answer.Message)));
        Assert.That(answer.Message, Does.Contain(why));
        Assert.That((await host.GetAsync("/swarmnet/v1/log-level")).Body.Trim(), Is.EqualTo("""{"Level":"warning,api=info"}"""));
        Assert.That(host.Context.LogLevels.Allows("Orchestrator.Api", LogLevel.Information));
    }
}
