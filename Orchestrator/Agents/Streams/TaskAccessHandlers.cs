using Orchestrator.Model;

namespace Orchestrator.Agents.Streams;

internal sealed class TaskAccessHandlers(AgentContext agent, RunnerTable runners)
{
    public StreamHandler? For(StreamRequest request) => throw new NotImplementedException($"{agent}{runners}");
}
