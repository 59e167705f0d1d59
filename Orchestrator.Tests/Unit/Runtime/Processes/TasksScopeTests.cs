using Orchestrator.NodeAgent.Runtime.Processes;

namespace Orchestrator.Tests.Unit.Runtime.Processes;

public sealed class TasksScopeTests
{
    /// <summary>systemd-run replaces <c>$$</c>, <c>${NAME}</c> and an argument that is <c>$NAME</c>.</summary>
    [TestCase(TasksScope.Script, TestName = "The_keeper_script_has_nothing_that_systemd_expands")]
    public void Script(string script) => Assert.That(script, Does.Not.Match(@"\$[${]|^\$"));
}
