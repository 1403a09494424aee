production:
  email_delivery:
    delivery_method: :file
    file_settings:
      location: /var/lib/redmine/default/files/mail
