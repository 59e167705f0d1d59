namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <param name="Current">null if the volume has no policy of its own</param>
internal sealed record BackupPolicyChange(DesiredBackupPolicyDto Planned, BackupPolicyDto? Current)
{
    public BackupPolicyDto Desired => Planned.Spec;

    public string Volume => Desired.Volume;

    public List<SpecChangeDto> Fields { get; } = Current is null ? [] : FieldChanges.Between(Current, Planned.Spec);

    public bool IsChange => Current is null || Fields.Count > 0;
}
