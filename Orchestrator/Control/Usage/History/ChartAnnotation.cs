using System.Runtime.InteropServices;

namespace Orchestrator.Control.Usage.History;

/// <summary>A chart annotation for a service's deployments and scaling in one time step. Stored as raw bytes.</summary>
/// <param name="Time">the time of the last change, in Unix seconds</param>
/// <param name="Revision">the revision of the last deployment; 0 without one</param>
/// <param name="From">replicas before the first scaling</param>
/// <param name="To">replicas after the last scaling</param>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
public readonly record struct ChartAnnotation(
    uint Time, uint Revision, uint From, uint To, ushort Deployments, ushort Scalings)
{
    public static ChartAnnotation Deployment(long time, ulong revision) =>
        new((uint)time, uint.CreateSaturating(revision), 0, 0, 1, 0);

    public static ChartAnnotation Scaling(long time, ulong from, ulong to) =>
        new((uint)time, 0, uint.CreateSaturating(from), uint.CreateSaturating(to), 0, 1);

    public ChartAnnotation MergeWith(ChartAnnotation later) => new(
        later.Time,
        later.Deployments > 0 ? later.Revision : Revision,
        Scalings > 0 ? From : later.From,
        later.Scalings > 0 ? later.To : To,
        ushort.CreateSaturating(Deployments + later.Deployments),
        ushort.CreateSaturating(Scalings + later.Scalings));
}
