using System.IO.Pipelines;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Connections;

internal sealed record DuplexPipe(PipeReader Input, PipeWriter Output) : IDuplexPipe;
