using Orchestrator.Contracts;

namespace Orchestrator.Tests.Unit.Api.OpenApi;

internal static class TaskAccessRoutes
{
    public static RouteRow[] Rows =>
    [
        Row("exec", "execInTask", "Run a command in a task"),
        new("GET /swarmnet/v1/tasks/{id}/exec-new", "execInNewTask", "Run a command in a temporary task")
        {
            Description = $"Upgrades to a WebSocket with the subprotocol `{TaskAccessJson.Protocol}`, which exec.md describes. "
                + "A request without an upgrade only checks the service and the permissions.",
            Parameters = [new("id", "A service, `SERVICE.SLOT`, `SERVICE.NODE`, or the name, ID or ID prefix of a task.")],
            Successes = [204],
            Errors = [400, 404, 409],
        },
        new("POST /swarmnet/v1/tasks/{id}/exec-new", "execDetached", "Start a command in a job that needs no client")
        {
            Description = "Responds once the command has begun. The job has its output and exit code.",
            Parameters = [new("id", "A service, `SERVICE.SLOT`, `SERVICE.NODE`, or the name, ID or ID prefix of a task.")],
            Request = RouteBody.Of(TaskAccessJson.Wire.ExecRequestDto),
            Response = RouteBody.Of(TaskAccessJson.Wire.DetachedCommandDto),
            Successes = [201],
            Errors = [400, 404, 409],
        },
        Row("download", "downloadFromTask", "Read files of a task as a tar archive"),
        Row("upload", "uploadToTask", "Extract a tar archive in a task"),
        Row("port-forward", "connectToTask", "Connect to a TCP port on a task's localhost"),
    ];

    private static RouteRow Row(string operation, string id, string summary) =>
        new($"GET /swarmnet/v1/tasks/{{id}}/{operation}", id, summary)
        {
            Description = $"Upgrades to a WebSocket with the subprotocol `{TaskAccessJson.Protocol}`, which exec.md describes. "
                + "A request without an upgrade only returns the task that would be used.",
            Parameters =
            [
                new("id", "A service, `SERVICE.SLOT`, `SERVICE.NODE`, or the name, ID or ID prefix of a task."),
                new("container", "An init container or sidecar. Default: the main container."),
            ],
            Response = RouteBody.Of(TaskAccessJson.Wire.TaskTargetDto),
            Errors = [400, 404, 409],
        };
}
