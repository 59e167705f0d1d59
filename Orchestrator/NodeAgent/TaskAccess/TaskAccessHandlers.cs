using Orchestrator.NodeAgent.Pods;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.NodeAgent.Runtime.Processes;
using Orchestrator.NodeAgent.Runtime.TaskAccess;
using Orchestrator.NodeAgent.Streams;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.TaskAccess;

/// <summary>Serves commands, copies and forwarded connections for the tasks of this node.</summary>
internal sealed class TaskAccessHandlers(AgentContext agent, RunnerTable runners)
{
    private readonly ContainerLookup _containers = new(runners);

    private readonly ITaskAccess? _access = agent.Runtime switch
    {
        DockerRuntime docker => new DockerTaskAccess(docker.Client, agent.Clock),
        ProcessRuntime processes => processes.Access,
        _ => null,
    };

    public StreamHandler? For(StreamRequest request) => _access is not { } access ? null : request switch
    {
        ExecStreamRequest exec => InTask(
            exec.TaskId, exec.Container, (container, client, ct) => access.ExecAsync(container, exec, client, ct)),
        CopyStreamRequest copy => InTask(
            copy.TaskId, copy.Container, (container, client, ct) => access.CopyAsync(container, copy, client, ct)),
        PortStreamRequest port => InTask(port.TaskId, "", async (container, client, ct) =>
        {
            var pid = await access.FindProcessAsync(container, ct);
            await AccessSession.ServeAsync(
                client, client, (channel, token) => TaskPorts.ForwardAsync(pid, port.Port, channel, agent.Clock, token),
                ct);
        }),
        _ => null,
    };

    private StreamHandler InTask(
        TaskId task, string name, Func<string, Stream, CancellationToken, Task> serve) => async (client, ct) =>
    {
        try
        {
            await ((_containers.FindId(task, name) ?? agent.TestServer.ContainerOf(task)) is { } container
                ? serve(container, client, ct)
                : throw new RuntimeException(
                    RuntimeFailure.NotFound, $"{(name.Length > 0 ? $"container {name}" : "the task")} is not running"));
        }
        catch (RuntimeException e)
        {
            await AccessSession.ServeAsync(client, client, (_, _) => Task.FromException<int>(e), ct);
        }
    };
}
