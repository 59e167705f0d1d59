using System.Globalization;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>Identifies a task's process. The kernel reuses PIDs, so it includes start times and the boot ID.</summary>
/// <remarks>Start times are in clock ticks since boot.</remarks>
internal sealed record RunRecord(int Pid, long PidStart, int ShimPid, long ShimStart)
{
    internal string BootId { get; init; } = "";

    internal DateTimeOffset StartedAt { get; init; }

    internal bool IsTaskAlive => BootId == ProcFiles.BootId() && ProcFiles.IsAlive(Pid, PidStart);

    internal bool IsShimAlive => BootId == ProcFiles.BootId() && ProcFiles.IsAlive(ShimPid, ShimStart);

    internal void Save(string path)
    {
        var file = new FieldFile();
        file.Add("pid", Pid);
        file.Add("start", PidStart);
        file.Add("shim", ShimPid);
        file.Add("shimstart", ShimStart);
        file.Add("boot", BootId);
        file.Add("at", TimeField.Write(StartedAt));
        file.Save(path);
    }

    internal static RunRecord? Load(string path) => FieldFile.Load(path) is not { } file
        ? null
        : new((int)file.Number("pid"), file.Number("start"), (int)file.Number("shim"), file.Number("shimstart"))
        {
            BootId = file.Text("boot"),
            StartedAt = TimeField.Read(file.Text("at")) ?? default,
        };
}

/// <summary>How a task ended. A program that could not be started has an <see cref="Error"/>.</summary>
internal sealed record ExitRecord(int Code)
{
    internal string Error { get; init; } = "";

    internal bool OutOfMemory { get; init; }

    internal DateTimeOffset FinishedAt { get; init; }

    internal void Save(string path)
    {
        var file = new FieldFile();
        file.Add("code", Code);
        file.Add("error", Error);
        file.Add("oom", OutOfMemory ? 1 : 0);
        file.Add("at", TimeField.Write(FinishedAt));
        file.Save(path);
    }

    internal static ExitRecord? Load(string path) => FieldFile.Load(path) is not { } file
        ? null
        : new((int)file.Number("code"))
        {
            Error = file.Text("error"),
            OutOfMemory = file.Number("oom") != 0,
            FinishedAt = TimeField.Read(file.Text("at")) ?? default,
        };
}

internal static class TimeField
{
    internal static string Write(DateTimeOffset time) =>
        time.UtcDateTime.ToString("O", CultureInfo.InvariantCulture);

    internal static DateTimeOffset? Read(string text) => DateTimeOffset.TryParse(
        text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time) ? time : null;
}
