using Orchestrator.Agents.Streams;
using Orchestrator.Model;

namespace Orchestrator.Agents.Images;

internal sealed class ImageAgent(AgentContext agent)
{
    public StreamHandler? For(ImageStreamRequest request) => throw new NotImplementedException($"{agent}");
}
