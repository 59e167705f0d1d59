namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <param name="Current">null if the volume has no policy of its own</param>
/// <param name="ShowsValues">otherwise a changed command is only named</param>
internal sealed record BackupPolicyChange(DesiredBackupPolicyDto Planned, BackupPolicyDto? Current, bool ShowsValues)
{
    public BackupPolicyDto Desired => Planned.Spec;

    public string Volume => Desired.Volume;

    public List<SpecChangeDto> Fields { get; } =
        Current is null ? [] : FieldChanges.Between(Current, Planned.Spec, ShowsValues);

    public bool IsChange => Current is null || Fields.Count > 0;
}
