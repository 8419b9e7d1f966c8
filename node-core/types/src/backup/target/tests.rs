//! Tests of addresses, credentials and the recovery code.

use super::*;

fn secret(text: &str) -> Option<SecretValue> {
    SecretValue::new(text.to_owned()).ok()
}

fn bucket() -> BackupTarget {
    BackupTarget {
        access_key_id: Some("hidden-id".to_owned()),
        secret_access_key: secret("hidden'$(key)"),
        region: Some("eu".to_owned()),
        ..BackupTarget::new("s3:example.com/photos".parse().unwrap())
    }
}

fn code() -> RecoveryCode {
    RecoveryCode { target: bucket(), password: secret("hidden password").unwrap() }
}

#[test]
fn addresses_are_printed_as_restic_reads_them() {
    for (text, printed) in [
        ("local:/mnt/my disk", "/mnt/my disk"),
        (r"E:\covey", r"E:\covey"),
        (r"\\nas\covey", r"\\nas\covey"),
        ("sftp:me@work@nas:~/covey", "sftp:me@work@nas:covey"),
        ("sftp://me@nas//srv/covey", "sftp:me@nas:/srv/covey"),
        ("sftp://me@nas:23/covey", "sftp://me@nas:23/covey"),
        ("sftp://me@[::1]//covey", "sftp://me@[::1]:22//covey"),
        (" s3:example.com/bucket/ ", "s3:https://example.com/bucket"),
        ("s3:http://nas:9000/bucket/a/b", "s3:http://nas:9000/bucket/a/b"),
        ("rclone:my drive:", "rclone:my drive:"),
    ] {
        let address: RepositoryAddress = text.parse().unwrap();

        assert_eq!(address.to_string(), printed);
        assert_eq!(printed.parse(), Ok(address));
    }
}

#[test]
fn ambiguous_addresses_and_those_with_secrets_or_options_are_refused() {
    for text in [
        "backups",
        "b2:bucket",
        "sftp:nas:/covey",
        "sftp://me:password@nas/covey",
        "sftp:me:password@nas:/covey",
        "sftp:-oProxyCommand@nas:/covey",
        "sftp://me@nas:23/a%20b",
        "s3:https://id:key@example.com/bucket",
        "s3:example.com",
        "s3:example.com/bucket/../other",
        "rclone::sftp:covey",
        "rclone:nas,ssh=reboot:covey",
    ] {
        assert!(text.parse::<RepositoryAddress>().is_err(), "{text}");
    }
}

#[test]
fn credentials_must_fit_the_address() {
    let unused = BackupTarget { ssh_key: secret("key"), ..bucket() };
    let incomplete = BackupTarget { access_key_id: None, ..bucket() };

    assert_eq!(bucket().validate(), Ok(()));
    assert_eq!(unused.validate(), Err(BackupTargetError::UnusedField("SSH key".to_owned())));
    assert_eq!(incomplete.validate(), Err(BackupTargetError::AccessKey));
}

#[test]
fn recovery_code_is_found_in_a_sheet_with_broken_lines() {
    let mut text = code().encode();
    text.insert_str(30, "\r\n  ");

    assert_eq!(format!("Folder: /covey1-old\nCode: {text}\nKeep it safe.").parse(), Ok(code()));
}

#[test]
fn typo_or_missing_end_of_a_recovery_code_is_detected() {
    let text = code().encode();

    for index in RecoveryCode::PREFIX.len()..text.len() {
        let mut typo = text.clone();
        let original = typo.remove(index);
        typo.insert(index, if original == 'A' { 'B' } else { 'A' });

        for damaged in [&typo, &text[..index]] {
            assert_eq!(
                damaged.parse::<RecoveryCode>(),
                Err(BackupTargetError::DamagedRecoveryCode)
            );
        }
    }
}

/// Printed sheets cannot be updated, so this text must stay valid.
#[test]
fn recovery_code_keeps_its_format() {
    let target = BackupTarget {
        ssh_password: secret("1"),
        ssh_key: secret("2"),
        host_key: Some("3".to_owned()),
        access_key_id: Some("4".to_owned()),
        secret_access_key: secret("5"),
        region: Some("6".to_owned()),
        rclone_config: secret("7"),
        repository: "/a".parse().unwrap(),
    };
    let code = RecoveryCode { target, password: secret("0").unwrap() };

    assert_eq!(code.encode(), "covey1-L2EAMAAxADIAMwA0ADUANgA3CxdxQQ");
    assert_eq!(code.encode().parse(), Ok(code));
}

#[test]
fn commands_quote_credentials_and_debug_output_omits_them() {
    let commands = bucket().restic_commands();

    assert_eq!(commands[2], r"export AWS_SECRET_ACCESS_KEY='hidden'\''$(key)'");
    assert!(!format!("{:?} {:?}", code(), bucket().sheet_fields()).contains("hidden"));
}
