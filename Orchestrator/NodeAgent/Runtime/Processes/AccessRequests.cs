namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>Encodes exec and cp requests for an <see cref="AccessHelper"/>, which may be a newer version.</summary>
internal static class AccessRequests
{
    internal static byte[] Write(ExecStreamRequest request)
    {
        var fields = new FieldFile();
        fields.AddAll("arg", request.Command);
        fields.AddAll("env", request.Env);
        fields.Add("dir", request.WorkingDir);
        fields.Add("user", request.User);
        fields.Add("stdin", request.Stdin ? 1 : 0);
        fields.Add("tty", request.Tty ? 1 : 0);
        fields.Add("columns", request.Columns);
        fields.Add("rows", request.Rows);
        return fields.ToBytes();
    }

    internal static byte[] Write(CopyStreamRequest request)
    {
        var fields = new FieldFile();
        fields.Add("path", request.Path);
        fields.Add("upload", request.IsUpload ? 1 : 0);
        fields.Add("follow", request.FollowsLink ? 1 : 0);
        fields.Add("source", request.SourceName);
        fields.Add("directory", request.SourceIsDirectory ? 1 : 0);
        fields.Add("owners", request.KeepsOwners ? 1 : 0);
        return fields.ToBytes();
    }

    internal static StreamRequest Read(FieldFile fields, TaskId task) => fields.Text("path").Length == 0
        ? new ExecStreamRequest
        {
            TaskId = task,
            Command = fields.All("arg"),
            Env = fields.All("env"),
            WorkingDir = fields.Text("dir"),
            User = fields.Text("user"),
            Stdin = fields.Number("stdin") != 0,
            Tty = fields.Number("tty") != 0,
            Columns = (int)fields.Number("columns"),
            Rows = (int)fields.Number("rows"),
        }
        : new CopyStreamRequest
        {
            TaskId = task,
            Path = fields.Text("path"),
            IsUpload = fields.Number("upload") != 0,
            FollowsLink = fields.Number("follow") != 0,
            SourceName = fields.Text("source"),
            SourceIsDirectory = fields.Number("directory") != 0,
            KeepsOwners = fields.Number("owners") != 0,
        };
}
